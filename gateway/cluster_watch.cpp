#include "gateway/cluster_watch.hpp"

#include "actors/supervision/guard.hpp"
#include "clients/cpp/inbox_reader.hpp"
#include "gateway/store/stored_lane.hpp"

namespace signet::gateway {
namespace {

constexpr std::chrono::seconds poll_period{1}, cleanup_period{60}, watch_timeout{5}, probe_period{5};
/// Long enough for a failover from one node that hangs.
constexpr std::chrono::seconds silence_max{12};

} // namespace

cluster_watch::cluster_watch(services& shared, account_directory& accounts)
    : shared_{shared}, accounts_{accounts}, access_{shared.access}, erasures_{shared, accounts} {
  access_.options.patience = watch_timeout;
  // The lease excludes a second replicated gateway, and an earlier holder must not be taken for one.
  access_.options.client_id = shared.disk->is_replicated() ? "" : "gateway-watch";
  access_.options.open_transport = nullptr;
  access_.spreads_accounts = false;
  access_.options.schedule_login = nullptr; // it does not wait behind the accounts
}

void cluster_watch::start() {
  thread_.run([this] { run(); });
}

void cluster_watch::stop() { thread_.stop(); }

status cluster_watch::check_quorum() {
  std::unique_lock lock{mutex_};
  for (const auto until = in(watch_timeout); !quorum_ && in({}) < until && !shared_.is_stopping; lock.lock()) {
    lock.unlock();
    client_core::pause_for(std::chrono::milliseconds{20});
  }
  if (quorum_ && *quorum_ && polling_since_ && in({}) > *polling_since_ + silence_max)
    return fail(ec::unavailable, "no node has answered for more than 12 s; check the nodes and the network");
  return quorum_.value_or(fail(ec::unavailable, "no node has answered a login yet"));
}

void cluster_watch::begin_poll() {
  const std::lock_guard lock{mutex_};
  polling_since_ = in({});
}

void cluster_watch::publish(status result) {
  const std::lock_guard lock{mutex_};
  polling_since_.reset();
  quorum_ = std::move(result);
}

void cluster_watch::run() {
  while (!client_core::runtime::current().is_interrupted()) {
    std::chrono::milliseconds pause = poll_period;
    try {
      pause = step();
    } catch (...) {
      log_warning("cluster_check_failed", {}, log_field("reason", supervision::describe(std::current_exception())));
      connection_.reset();
    }
    client_core::pause_for(pause);
  }
  connection_.reset();
}

std::chrono::milliseconds cluster_watch::step() {
  begin_poll();
  const auto polled = log_in_and_poll();
  if (in({}) >= next_sweep_) {
    next_sweep_ = in(cleanup_period);
    const auto local = system_clock().wall();
    erase_old_copies(*shared_.disk,
                     polled && connection_ ? connection_->nodes.current()->cluster_time().value_or(local) : local);
  }
  if (!polled && (polled.error().code == ec::taken_over || polled.error().cause == error_cause::login_limited)) {
    publish({});
    if (polled.error().code == ec::taken_over)
      note_takeover();
    return probe_period;
  }
  if (!polled && (!connection_ || is_account_refused(polled.error()))) {
    publish({});
    note_refusal(polled.error());
    return retry_delay(polled.error(), refusals_, system_random());
  }
  publish(polled.transform_error([](const error& why) {
    return error{ec::unavailable, "no node with a quorum can be used: " + reason_of(why)};
  }));
  if (polled && connection_) {
    refusals_ = 0;
    check_accounts();
  }
  return poll_period;
}

status cluster_watch::log_in_and_poll() {
  const auto all = accounts_.list();
  if (const auto chosen = all.empty() ? nullptr : all.at(account_number_ % all.size());
      !connection_ || chosen != account_) {
    connection_.reset();
    account_ = chosen;
    const auto config = account_ ? account_->config() : nullptr;
    if (!config)
      return {};
    auto opened = account_connection::open(access_, config->name);
    if (!opened)
      return std::unexpected(opened.error());
    connection_ = std::move(*opened);
    subscribed_generation_ = 0;
    next_erasure_check_ = {};
  }
  if (std::exchange(has_new_members_, false)) // a login learns their addresses and keys
    connection_->nodes.close();
  return connection_->nodes.run([this](client_core::client& node) { return poll(node); });
}

status cluster_watch::poll(client_core::client& node) {
  // A node without a quorum says so right after the subscription.
  constexpr std::chrono::milliseconds notice_delay{200};
  const auto generation = connection_->nodes.generation();
  const bool is_new = std::exchange(subscribed_generation_, generation) != generation;
  if (const auto config = account_->config(); config && is_new)
    connection_->announce_key(*config, node);
  if (is_new) {
    keys_.begin(accounts_.list());
    next_probe_ = {};
    members_.clear();
  }
  const auto notice = (is_new ? node.subscribe({client_core::session_topic}) : node.poll()).and_then([&] {
    return node.next(in(is_new ? notice_delay : std::chrono::milliseconds{}), client_core::session_topic);
  });
  if (!notice || !*notice)
    return notice.and_then([&](const auto&) { return probe(node); });
  return node.ack(**notice).and_then([&] { return client_core::check_notice((*notice)->payload); });
}

/// A node that hangs keeps its connection open and sends no notice. Any answer, even a refusal, shows that it runs.
status cluster_watch::probe(client_core::client& node) {
  if (in({}) < next_probe_)
    return {};
  next_probe_ = in(probe_period);
  const auto answer = node.ask_json("readers", {{"members", true}});
  if (answer)
    take_news(read_json<cluster_news>(answer->fields));
  const bool is_silent = !answer && (answer.error().code == ec::unknown_outcome || answer.error().code == ec::io);
  return is_silent ? std::unexpected(answer.error()) : status{};
}

void cluster_watch::take_news(const cluster_news& news) {
  has_new_members_ = !members_.empty() && members_ != news.members;
  members_ = news.members;
  if (std::exchange(restored_ms_, news.restored_ms) == news.restored_ms || shared_.disk->is_replicated())
    return;
  for (const auto& each : accounts_.list())
    each->post(input::cluster_restored{wall_ms{news.restored_ms}});
}

void cluster_watch::check_accounts() {
  auto& node = *connection_->nodes.current();
  status checked;
  if (in({}) >= next_erasure_check_) {
    next_erasure_check_ = in(cleanup_period);
    checked = erasures_.run(node);
  }
  checked = checked.and_then([&] { return keys_.step(node); });
  if (!checked) {
    log_warning("cluster_check_failed", {}, log_field("reason", render(checked.error())));
    connection_->nodes.drop();
  }
}

void cluster_watch::note_takeover() {
  ++shared_.counts.duplicates_detected;
  log_warning(
      "duplicate_gateway", {},
      log_field("reason", "another gateway uses the same accounts, probably from a copy of this home") +
          log_field("next", "stop one of them; until then, messages can be repeated and deliveries are interrupted"));
}

/// The next step tries the next account.
void cluster_watch::note_refusal(const error& why) {
  connection_.reset();
  ++account_number_;
  const bool all_are_refused = ++refusals_ >= accounts_.list().size();
  if (const auto config = account_->config(); config && all_are_refused && why.code == ec::banned)
    erasures_.erase_copies_of(*config);
}

} // namespace signet::gateway
