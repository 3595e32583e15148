#include "gateway/relay/sender.hpp"

#include "gateway/relay/earlier_keys.hpp"
#include "gateway/runtime/monitoring.hpp"
#include "messages/util/failpoints.hpp"

#include <cassert>

namespace signet::gateway {

using client_core::client;

send_round message_sender::run(const account_config& account, send_request request) {
  round_.not_signed = std::move(request.messages);
  switch (request.what) {
    case send_request::kind::send:
      run_round(account, [&](client& node) { return send_all(account, node, request); });
      break;
    case send_request::kind::review:
      run_round(account, [&](client& node) { return review_lanes(account, node); });
      break;
    case send_request::kind::keep_alive: keep_alive(); break;
    case send_request::kind::close: close(); break;
  }
  round_.has_in_flight = !pipeline_.is_empty();
  return std::exchange(round_, {});
}

void message_sender::run_round(const account_config& account, const std::function<status(client&)>& work) {
  const auto attempt = [&](client& node) {
    auto sent = work(node);
    if (!sent)
      pipeline_.abandon();
    return sent;
  };
  const auto done = open(account).and_then([&] { return connection_->nodes.run(attempt); });
  if (std::ranges::any_of(round_.outcomes, &send_outcome::has_packet_key))
    store_.flush();
  if (!round_.outcomes.empty())
    SIGNET_FAILPOINT("gateway_recorded");
  if (!done)
    round_.stalled = done.error();
  if (!done && client_core::is_login_denied(done.error())) // the identity may have new keys
    close();
}

void message_sender::keep_alive() {
  if (auto* node = connection_ ? connection_->nodes.current() : nullptr; node && !node->poll())
    connection_->nodes.drop();
}

void message_sender::close() {
  assert(pipeline_.is_empty());
  lanes_.clear();
  connection_.reset();
  busy_.clear();
  key_.reset();
  prepared_generation_ = 0;
}

status message_sender::open(const account_config& account) {
  return connection_ ? status{} : account_connection::open(access_, account.name).transform([&](auto opened) {
    connection_ = std::move(opened);
    store_.flush();
    unfinished_ = find_waiting_lanes(store_.read(), account.id);
  });
}

status message_sender::send_all(const account_config& account, client& node, const send_request& how) {
  const bool only_collects = round_.not_signed.empty() && !pipeline_.is_empty();
  return (only_collects ? status{} : prepare(account, node))
      .and_then([&] { return finish_lanes(account, node); })
      .and_then([&] { return check_recipients(node, how.finds_watchers); })
      .and_then([&] { return sign_round(account, node); })
      .and_then([&](std::size_t batches) { return pipeline_.advance(node, how.leaves_in_flight ? batches : 0); })
      .and_then([&] { return finish_lanes(account, node); });
}

status message_sender::review_lanes(const account_config& account, client& node) {
  auto done = prepare(account, node).and_then([&] { return finish_lanes(account, node); });
  round_.has_lost_messages = false;
  const auto lanes = find_lanes(store_.read(), account.id.view());
  for (const auto& each : lanes) {
    if (!done || each.signer != node.device() || each.cluster != node.node().cluster)
      continue;
    done = find_lane(account, node, each.recipient)
               .and_then([&](outgoing_lane* lane) {
                 busy_.insert(each.recipient);
                 return lane->send_lost(node);
               })
               .transform([&](bool is_complete) { round_.has_lost_messages |= !is_complete; });
  }
  return done;
}

/// Returns the number of new batches. Everything that can fail at the node comes before the first signature.
result<std::size_t> message_sender::sign_round(const account_config& account, client& node) {
  if (round_.not_signed.empty() || round_.has_found_watcher)
    return 0;
  unload_idle_lanes();
  std::map<permalink, std::vector<submission>> by_recipient;
  for (const auto& each : round_.not_signed)
    if (const auto lane = by_recipient.try_emplace(each.to).second ? find_lane(account, node, each.to) : nullptr; !lane)
      return std::unexpected(lane.error());
  // Also without a TTL, because readers use the time to recognise new messages after a restore.
  const auto cluster_time = node.cluster_time();
  if (!cluster_time)
    return std::unexpected(cluster_time.error());
  const auto now = client_core::in({});
  for (auto& each : std::exchange(round_.not_signed, {})) {
    each.message.waited_s =
        static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::seconds>(now - each.queued_at).count());
    by_recipient[each.to].push_back(std::move(each));
  }
  std::vector<outgoing_lane*> lanes;
  for (auto& [to, messages] : by_recipient) {
    busy_.insert(to);
    lanes.emplace_back(lanes_.at(to).get())->sign(std::move(messages), *cluster_time);
  }
  store_.announce_batches();
  const auto batches = pipeline_.add(lanes, *key_, node.packet_bytes_max());
  store_.order_before_batches();
  SIGNET_FAILPOINT("gateway_signed");
  return batches;
}

void message_sender::unload_idle_lanes() {
  constexpr std::size_t rounds_between_checks = 64, bytes_max = 128 << 20;
  if (++rounds_ % rounds_between_checks != 0)
    return;
  std::size_t size = 0;
  std::erase_if(lanes_, [&](const auto& each) {
    size += each.second->size_bytes();
    return size > bytes_max && !busy_.contains(each.first);
  });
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
  if (client_core::in({}) >= next_announcement_) {
    if (auto announced = announce_for_privacy(connection_->where, connection_->who, node, account.settings.privacy);
        !announced)
      return announced;
    next_announcement_ = client_core::in(std::chrono::hours{1});
  }
  return account.settings.privacy == "off" ? status{} : follow_key_changes(node);
}

status message_sender::check_recipients(client& node, bool finds_watchers) {
  return checks_.refuse_closed(node, round_.not_signed, round_.outcomes)
      .and_then([&] { return finds_watchers ? checks_.has_watcher(node, round_.not_signed) : false; })
      .transform([&](bool is_watched) { round_.has_found_watcher |= is_watched; });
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
  if (!answer)
    return std::unexpected(answer.error());
  const auto changed = answer->fields["changed"];
  const auto has_changed = [&](const permalink& who) {
    return !changed.is_array() || std::count(changed.begin(), changed.end(), to_hex(who.view().first(4))) > 0;
  };
  for (const auto& [to, lane] : lanes_)
    if (has_changed(to) || has_changed(connection_->who.who()))
      lane->forget_readers();
  const bool has_index = answer->fields["index"].is_number_unsigned();
  keys_known_at_ = has_index ? std::optional{answer->fields["index"].get<std::uint64_t>()} : std::nullopt;
  return {};
}

status message_sender::finish_lanes(const account_config& account, client& node) {
  const auto finish = [&](const permalink& to) {
    return find_lane(account, node, to).and_then([&](outgoing_lane* lane) { return lane->send_waiting(node); });
  };
  const auto needs_repair = [&](const permalink& to) { return lanes_.at(to)->needs_repair(); };
  if (auto drained = std::ranges::any_of(busy_, needs_repair) ? pipeline_.advance(node, 0) : status{}; !drained)
    return drained;
  for (const auto& to : busy_)
    if (auto finished = needs_repair(to) ? finish(to) : status{}; !finished)
      return finished;
  std::erase_if(busy_, [&](const permalink& to) { return lanes_.at(to)->is_idle(); });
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
  if (!key_) {
    auto key = connection_->where.load_key(connection_->who, key_purpose::sign);
    if (!key)
      return std::unexpected(key.error());
    key_ = std::make_shared<const signing_key>(std::move(*key));
  }
  if (!lanes_.contains(to)) {
    const lane_address address{account.id, key_->public_half(), node.node().cluster, to};
    auto lane = std::make_unique<outgoing_lane>(store_, address, *connection_, key_, round_.outcomes);
    if (auto loaded = lane->load(node); !loaded)
      return std::unexpected(loaded.error());
    lanes_.emplace(to, std::move(lane));
  }
  auto* lane = lanes_.at(to).get();
  return lane->find_readers(node, account.settings.privacy).transform([&] { return lane; });
}

} // namespace signet::gateway
