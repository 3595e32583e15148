#include "actors/gateway/relay/sender.hpp"

#include "actors/gateway/relay/earlier_keys.hpp"
#include "actors/gateway/relay/monitoring.hpp"

namespace signet::gateway {

using client_core::client;

send_round message_sender::run(const account_config& account, std::vector<submission> messages) {
  round_.not_signed = std::move(messages);
  const auto done = open(account).and_then(
      [&] { return connection_->nodes.run([&](client& node) { return send_all(account, node); }); });
  if (!done)
    round_.stalled = done.error();
  if (!done && client_core::is_login_denied(done.error())) { // the identity may have new keys
    close();
    store_.flush();
    unfinished_ = find_waiting_lanes(store_.read(), account.id);
  }
  return std::exchange(round_, {});
}

void message_sender::keep_alive() {
  if (auto* node = connection_ ? connection_->nodes.current() : nullptr; node && !node->poll())
    connection_->nodes.drop();
}

void message_sender::close() {
  lanes_.clear();
  connection_.reset();
  stalled_at_.reset();
  prepared_generation_ = 0;
}

status message_sender::open(const account_config& account) {
  return connection_ ? status{} : account_connection::open(access_, account.name).map([&](auto opened) {
    connection_ = std::move(opened);
  });
}

status message_sender::send_all(const account_config& account, client& node) {
  if (auto ready = prepare(account, node).and_then([&] { return finish_lanes(account, node); }); !ready)
    return ready;
  for (auto& queued = round_.not_signed; !queued.empty();) {
    const auto to = queued.front().to;
    const auto lane = find_lane(account, node, to);
    if (!lane && client_core::is_transient(lane.error().code))
      return tl::make_unexpected(lane.error());
    const auto own =
        std::stable_partition(queued.begin(), queued.end(), [&](const submission& each) { return each.to != to; });
    std::vector<submission> messages{std::move_iterator{own}, std::move_iterator{queued.end()}};
    queued.erase(own, queued.end());
    if (!lane) {
      for (const auto& each : messages)
        round_.outcomes.push_back({submission_in(each.message.tag), error{ec::unavailable, render(lane.error())}});
    } else if (auto sent = (*lane)->send(node, std::move(messages)); !sent) {
      stalled_at_ = to;
      return sent;
    }
  }
  return {};
}

status message_sender::prepare(const account_config& account, client& node) {
  if (prepared_generation_ != connection_->nodes.generation()) {
    if (auto subscribed = node.subscribe({client_core::receipts_topic}); !subscribed)
      return subscribed;
    if (auto reported = report_losses_of_earlier_keys(store_, account, node); !reported)
      return reported;
    prepared_generation_ = connection_->nodes.generation();
    keys_known_at_.reset();
    next_key_check_ = next_announcement_ = {};
  }
  if (account.settings.privacy == "off")
    return {};
  if (client_core::in({}) >= next_announcement_) {
    if (auto announced = announce_reading_key(connection_->where, connection_->who, node); !announced)
      return announced;
    next_announcement_ = client_core::in(std::chrono::hours{1});
  }
  return follow_key_changes(node);
}

status message_sender::follow_key_changes(client& node) {
  // A node answers 200 lookups a second on one connection.
  constexpr std::chrono::milliseconds check_period{10};
  if (client_core::in({}) < next_key_check_)
    return {};
  next_key_check_ = client_core::in(check_period);
  auto request = nlohmann::json::object();
  if (keys_known_at_)
    request["since"] = *keys_known_at_;
  auto answer = node.ask_json("readers", request);
  if (!answer && answer.error().code != ec::wrong_format)
    return tl::make_unexpected(answer.error());
  const auto changed = answer ? answer->fields["changed"] : nlohmann::json{};
  const auto has_changed = [&](const permalink& who) {
    return !changed.is_array() || std::count(changed.begin(), changed.end(), to_hex(who.view().first(4))) > 0;
  };
  for (const auto& [to, lane] : lanes_)
    if (has_changed(to) || has_changed(connection_->who.who()))
      lane->forget_readers();
  const bool has_index = answer && answer->fields["index"].is_number_unsigned();
  keys_known_at_ = has_index ? std::optional{answer->fields["index"].get<std::uint64_t>()} : std::nullopt;
  return {};
}

status message_sender::finish_lanes(const account_config& account, client& node) {
  const auto finish = [&](const permalink& to) {
    return find_lane(account, node, to).and_then([&](outgoing_lane* lane) { return lane->send_waiting(node); });
  };
  if (auto finished = stalled_at_ ? finish(*stalled_at_) : status{}; !finished)
    return finished;
  stalled_at_.reset();
  for (; !unfinished_.empty(); unfinished_.pop_back()) {
    const auto& address = unfinished_.back().address;
    if (address.signer != node.device() || address.cluster != node.node().cluster)
      abandon(unfinished_.back());
    else if (auto finished = finish(address.recipient); !finished)
      return finished;
  }
  return {};
}

/// No client has an acknowledgement for these messages, and they can no longer be sent as they were signed.
void message_sender::abandon(const waiting_lane& lane) {
  const error why{ec::unknown_outcome,
                  "the account's key or cluster has changed, so the outcome of this message is unknown"};
  store_.write_and_wait([address = lane.address](storage::write_txn& txn) { close_lane(txn, address); });
  for (const auto& tag : lane.tags)
    if (!tag.empty())
      round_.outcomes.push_back({submission_in(tag), why});
}

result<outgoing_lane*> message_sender::find_lane(const account_config& account, client& node, const permalink& to) {
  // Each holds up to 1 MiB of accepted messages. Only the lane that is being used can have waiting ones.
  constexpr std::size_t lanes_max = 256;
  if (!lanes_.contains(to)) {
    if (lanes_.size() >= lanes_max)
      lanes_.erase(lanes_.begin());
    auto key = connection_->where.load_key(connection_->who, key_purpose::sign);
    if (!key)
      return tl::make_unexpected(key.error());
    const lane_address address{account.id, key->public_half(), node.node().cluster, to};
    auto lane = std::make_unique<outgoing_lane>(store_, address, *connection_, std::move(*key), round_.outcomes);
    if (auto loaded = lane->load(node); !loaded)
      return tl::make_unexpected(loaded.error());
    lanes_.emplace(to, std::move(lane));
  }
  auto* lane = lanes_.at(to).get();
  return lane->find_readers(node, account.settings.privacy).map([&] { return lane; });
}

} // namespace signet::gateway
