#include "tests/gateway_simulation/gateway_process.hpp"

#include "gateway/store/stored_accounts.hpp"
#include "tests/gateway_simulation/model_connection.hpp"

namespace signet::gateway::simulation {

void delayed_store::submit(pending_change what) {
  changes_.push_back(std::move(what));
  if (changes_.size() > 1)
    return;
  loop_.after(loop_.up_to(loop_.one_in(8) ? 100ms : 10ms), [this, alive = std::weak_ptr{alive_}] {
    if (!alive.expired())
      commit(std::exchange(changes_, {}));
  });
}

void delayed_store::wait_until(stage reached) {
  const auto is_reached = std::make_shared<bool>(changes_.empty() && !has_unconfirmed());
  if (!*is_reached)
    submit({nullptr, [is_reached] { *is_reached = true; }, reached, true});
  while (!*is_reached)
    client_core::pause_for(5ms);
}

hosted_account::hosted_account(gateway_process& in, account_config_ptr config)
    : process_{in}, loop_{in.cluster.loop}, config_{std::move(config)}, sender_{in.access, in.disk} {}

void hosted_account::start() {
  const account_environment environment{loop_,
                                        system_random(),
                                        process_.disk,
                                        *process_.topics,
                                        process_.names,
                                        process_.counts,
                                        process_.is_stopping,
                                        loop_.one_in(5) ? 0 : 10,
                                        loop_.one_in(4) ? 2'400U : 40'000U};
  account_.emplace(environment, config_, *this);
}

void hosted_account::post(account_input what) {
  loop_.in_order(last_input_, loop_.up_to(2ms), [weak = weak_from_this(), what = std::move(what)]() mutable {
    if (const auto self = weak.lock())
      self->account_->handle(std::move(what));
  });
}

void hosted_account::post_later(milliseconds delay, account_input what) {
  loop_.after(delay, [weak = weak_from_this(), what = std::move(what)] {
    if (const auto self = weak.lock())
      self->post(what);
  });
}

void hosted_account::send(send_request request) {
  loop_.start_job([this, request = std::move(request)] { post(sender_.run(*config_, request)); });
}

void hosted_account::read(read_request request) {
  if (!receiver_)
    receiver_.emplace(process_.access, process_.names);
  loop_.start_job([this, request = std::move(request)] {
    const auto done = receiver_->run(*config_, request);
    post(done);
    if (done.socket >= 0)
      process_.cluster.connections.at(done.socket)->watch([this] { post(input::inbox_readable{}); });
  });
}

/// The endpoint fails before or after it has done its work.
void hosted_account::post_webhook(received_ptr message) {
  const auto body = nlohmann::json::parse(message_json(*config_, *message));
  const bool is_processed = !loop_.one_in(12);
  if (is_processed && body.contains("text"))
    process_.cluster.records.of(body["text"].get<std::string>()).is_processed = true;
  const auto failure =
      is_processed && !loop_.one_in(12) ? std::nullopt : std::optional{webhook_failure{"the endpoint is down"}};
  post_later(loop_.up_to(loop_.one_in(30) ? 30s : 50ms), input::webhook_answered{failure});
}

void hosted_account::commit(std::vector<row_change> changes, bool is_awaited, std::function<void()> then) {
  commit_rows(process_.disk, std::move(changes), is_awaited, [this, then = std::move(then)] {
    if (then)
      then();
    post(input::commit_finished{});
  });
}

void hosted_account::wake_at(deadline time) {
  post_later(std::chrono::ceil<milliseconds>(time - loop_.now()), input::timer_fired{time});
}

bool hosted_account::has_set_aside(std::string_view payload) const {
  bool is_found = false;
  scan_prefix(process_.disk.read(), table::refused, config_->id.view(), [&](const storage::row& each) {
    is_found = is_found || as_text(decode_refused(each.value).message->packet.payload) == payload;
  });
  return is_found;
}

gateway_process::gateway_process(model_cluster& of, const node_access& to,
                                 const std::vector<account_config_ptr>& configs, const std::string& name)
    : cluster{of}, access{to} {
  if (!name.empty()) {
    cluster.gateway = link;
    cluster.loop.start_job([=, this] { take_over(name, configs); });
    return;
  }
  require(disk.open(access.home.store(), 256 << 20).has_value(), "the store does not open");
  start_accounts(configs);
}

void gateway_process::take_over(const std::string& name, const std::vector<account_config_ptr>& configs) {
  for (standby waiting{*link, codec, name}; !replica; client_core::pause_for(200ms))
    if (const auto now = accepted(link->ask(gateway_frame::kind::status, {})))
      replica = waiting.step(*now, false);
  cluster.loop.trace(name + " has the lease");
  cluster.loop.start_job([this] {
    for (;; client_core::pause_for(900ms))
      (void)replica->renew();
  });
  has_failed =
      !disk.open_replicated(access.home.store(), replica, std::bind_front(&cluster_replica::load, replica), 256 << 20);
  if (has_failed)
    return;
  for (const auto& each : configs)
    disk.write([each](storage::write_txn& txn) { put_account(txn, *each); });
  start_accounts(configs);
}

void gateway_process::erase_unused_topics() {
  cluster.loop.after(cluster.loop.up_to(2s), [this, alive = std::weak_ptr{topics}] {
    if (alive.expired())
      return;
    topics->erase_unused();
    erase_unused_topics();
  });
}

void gateway_process::start_accounts(const std::vector<account_config_ptr>& configs) {
  topics = std::make_shared<topic_exchange>(disk, cluster.loop, counts);
  for (const auto& each : configs)
    topics->configure(each);
  erase_unused_topics();
  for (const auto& each : configs) {
    accounts[each->name] = std::make_shared<hosted_account>(*this, each);
    accounts[each->name]->start();
  }
}

} // namespace signet::gateway::simulation
