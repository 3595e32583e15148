#include "gateway/core/send_queue.hpp"

#include "actors/supervision/backoff.hpp"

#include <spdlog/spdlog.h>

namespace signet::gateway {
namespace {

constexpr std::size_t round_messages_max = 4 * batch_messages_max, round_bytes_max = 4 << 20;
constexpr std::size_t round_recipients_max = 256, recipient_messages_min = 16, pipelined_messages_min = 32;
constexpr std::chrono::seconds sender_keep_alive_period{15}, sender_idle_max{600}, surplus_sender_idle_max{1},
    stall_tolerance{10};

} // namespace

send_queue::send_queue(account_context& context)
    : context_{context}, last_id_{context.random_number()}, queued_gauge_{context.shared.counts.messages_queued},
      stalled_gauge_{context.shared.counts.accounts_stalled}, idle_gauge_{context.shared.counts.idle_senders} {
  const auto unfinished = find_waiting_lanes(context.shared.disk.read(), context.config->id);
  for (const auto& lane : unfinished)
    for (const auto& tag : lane.tags) {
      if (tag.empty())
        continue;
      const auto key = key_in(tag);
      pending_[submission_in(tag)] = {key ? key->name : std::string{}, nullptr};
      if (key)
        pending_keys_[key->name] = {submission_in(tag), key->fingerprint};
    }
  has_unfinished_ = !unfinished.empty();
}

std::optional<std::uint64_t> send_queue::repeat(const deduplication_key& key, const callback& on_outcome) {
  const auto in_progress = pending_keys_.find(key.name);
  const bool is_pending = in_progress != pending_keys_.end();
  const auto accepted = is_pending ? std::nullopt : find_accepted(key.name);
  if (!is_pending && !accepted)
    return std::nullopt;
  const bool is_damaged = accepted && accepted->is_damaged;
  if (is_damaged && !is_packet_key(key)) {
    on_outcome({0, error{ec::already_exists,
                         "a message was sent with this Idempotency-Key, but the gateway's record of it is damaged"}});
    return 0;
  }
  if (!is_damaged && key.fingerprint != (is_pending ? in_progress->second.second : accepted->fingerprint)) {
    on_outcome({0, error{ec::already_exists, "this Idempotency-Key was used for another message; use a new key"}});
    return 0;
  }
  ++context_.shared.counts.messages_repeated;
  if (accepted) {
    on_outcome({0, std::nullopt, accepted->link, accepted->is_private, true, accepted->reply});
    return 0;
  }
  // A client that keeps reconnecting while the cluster is away repeats its messages each time.
  constexpr std::size_t repeats_max = 16;
  const auto id = in_progress->second.first;
  auto& repeats = pending_.at(id).repeats;
  repeats.push_back(on_outcome);
  if (repeats.size() > repeats_max) {
    const auto oldest = std::move(repeats.front());
    repeats.erase(repeats.begin());
    oldest({id, error{ec::unknown_outcome, "newer repeats of this message are waiting for its outcome"}});
  }
  return id;
}

bool send_queue::knows_key(const std::string& name) const {
  return pending_keys_.contains(name) || find_accepted(name);
}

std::optional<accepted_key> send_queue::find_accepted(const std::string& name) const {
  const auto& disk = context_.shared.disk;
  // In this order, because a key leaves the first when it is visible in the second.
  const auto recent = disk.accepted_keys.find(context_.config->id, name);
  return recent ? recent : find_key(disk.read(), context_.config->id, name, context_.wall());
}

void send_queue::note_restore(wall_ms time) {
  const auto txn = context_.shared.disk.read();
  const auto reviewed = find_row(txn, table::restores, context_.key({}));
  if (restore_ == time || (reviewed && row_reader{*reviewed}.number() == value(time)) ||
      !txn.last_with_prefix(table::lanes, context_.key({})))
    return;
  restore_ = time;
  review_at_ = {};
  reviews_ = 0;
}

void send_queue::finish_review(bool is_complete) {
  using namespace std::chrono_literals;
  if (is_complete && review_at_ == deadline::max()) // otherwise another restore has come meanwhile
    context_.put(table::restores, context_.key({}), to_bytes(big_endian(value(*std::exchange(restore_, {})))));
  else if (review_at_ == deadline::max())
    review_at_ = context_.now() + supervision::backoff_delay({2s, 60s, 1s}, ++reviews_, context_.shared.random);
}

std::uint64_t send_queue::submit(submission message, const std::optional<deduplication_key>& key, callback on_outcome) {
  if (const auto known = key ? repeat(*key, on_outcome) : std::nullopt)
    return *known;
  if (const auto usable = exclusion_ ? std::unexpected(*exclusion_) : context_.shared.disk.check_space(); !usable) {
    on_outcome({0, usable.error()});
    return 0;
  }
  context_.presence.has_sent = true;
  message.queued_at = context_.now();
  message.message.tag = make_tag(++last_id_, key);
  pending_[last_id_] = {key ? key->name : std::string{}, std::move(on_outcome)};
  if (key)
    pending_keys_[key->name] = {last_id_, key->fingerprint};
  queued_.push_back(std::move(message));
  return last_id_;
}

void send_queue::withdraw(const std::set<std::uint64_t>& ids, const error& why) {
  if (!ids.empty())
    refuse_queued([&](std::uint64_t id) { return ids.contains(id); }, why);
}

void send_queue::refuse_queued(const std::function<bool(std::uint64_t)>& selects, const error& why) {
  std::vector<std::uint64_t> refused;
  std::erase_if(queued_, [&](const submission& each) {
    const auto id = submission_in(each.message.tag);
    if (selects(id))
      refused.push_back(id);
    return selects(id);
  });
  for (const auto id : refused)
    settle({id, why});
}

void send_queue::advance() {
  queued_gauge_.set(pending_.size());
  track_waiting();
  if (running_ || (context_.presence.is_opening && !has_in_flight_))
    return;
  const bool must_review = restore_ && !context_.shared.is_stopping && context_.is_due(review_at_);
  if (must_review && !has_unfinished_ && !has_in_flight_) {
    review_at_ = deadline::max();
    start({send_request::kind::review});
  } else if (!has_unfinished_ && !has_in_flight_ && queued_.empty()) {
    maintain_connection();
  } else if (context_.is_due(retry_at_) && !is_collecting()) {
    start_round();
  }
}

/// A round costs about as much as ten messages. After large rounds, a small one therefore waits briefly for more.
bool send_queue::is_collecting() {
  constexpr std::chrono::milliseconds delay_max{3};
  constexpr std::size_t worthwhile_messages = 8;
  return !has_unfinished_ && !has_in_flight_ &&
         queued_.size() < std::min(recent_round_messages_ / 2, worthwhile_messages) &&
         !context_.is_due(queued_.front().queued_at + delay_max);
}

/// A round that has not failed yet counts too, because it waits long for nodes that hang.
void send_queue::track_waiting() {
  if (exclusion_ || (pending_.empty() && !is_stalled()))
    waiting_since_.reset();
  else if (!waiting_since_)
    waiting_since_ = context_.now();
  stalled_gauge_.set(waiting_since_ && context_.is_due(*waiting_since_ + stall_tolerance) ? 1 : 0);
}

void send_queue::start(send_request request) {
  running_ = request.what;
  is_connected_ = request.what != send_request::kind::close;
  context_.out.send(std::move(request));
}

void send_queue::start_round() {
  // After a failure, new messages stay here until a round has succeeded, so that they can still be withdrawn.
  if (has_unfinished_ && failures_ > 0)
    return start({});
  // Under load, a round takes only a part, so that the clients, the gateway and the cluster all have work.
  const auto count_max = std::clamp(pending_.size() / 2, 2 * pipelined_messages_min, round_messages_max);
  send_request request;
  std::set<permalink> recipients;
  // Each recipient of a round costs as much as several messages, so a round with many recipients is larger.
  const auto is_full = [&] {
    return recipients.size() == round_recipients_max ||
           request.messages.size() >= std::max(count_max, recipients.size() * recipient_messages_min);
  };
  for (std::size_t size = 0; !queued_.empty() && !is_full() && size < round_bytes_max; queued_.pop_front()) {
    size += queued_.front().message.body.size();
    recipients.insert(queued_.front().to);
    request.messages.push_back(std::move(queued_.front()));
  }
  recent_round_messages_ = std::max(request.messages.size(), 3 * recent_round_messages_ / 4);
  request.leaves_in_flight = failures_ == 0 && (!queued_.empty() || request.messages.size() >= pipelined_messages_min);
  request.finds_watchers = !context_.presence.is_watched;
  start(std::move(request));
}

void send_queue::finish_round(send_round round) {
  context_.presence.is_watched |= round.has_found_watcher;
  next_keep_alive_ = context_.now() + sender_keep_alive_period;
  const auto kind = std::exchange(running_, std::nullopt).value();
  if (kind == send_request::kind::review)
    finish_review(!round.stalled && !round.has_lost_messages);
  else if (kind != send_request::kind::send)
    return;
  last_round_ = context_.now();
  has_in_flight_ = round.has_in_flight;
  queued_.insert(queued_.begin(), std::move_iterator{round.not_signed.begin()},
                 std::move_iterator{round.not_signed.end()});
  has_unfinished_ = round.stalled.has_value();
  for (auto& each : round.outcomes)
    settle(std::move(each));
  if (round.stalled)
    return note_stall(*round.stalled);
  exclusion_.reset();
  if (round.outcomes.empty() && !queued_.empty())
    return;
  if (std::exchange(failures_, 0) > 0)
    log_frequent("sending_resumed", {}, context_.subject(), false);
  waiting_since_.reset();
}

void send_queue::note_stall(const error& why) {
  ++failures_;
  log_cluster_problem("sending_stalled", context_.subject(), why);
  stall_reason_ = render(why);
  exclusion_.reset();
  if (why.code == ec::banned || why.code == ec::not_invited) {
    exclusion_ = {why.code, "the cluster does not admit this account: " + render(why)};
    refuse_queued([](std::uint64_t) { return true; }, *exclusion_);
  } else if (why.code == ec::disk_full) {
    refuse_queued([](std::uint64_t) { return true; }, cluster_disk_full());
  }
  retry_at_ = context_.now() + retry_delay(why, failures_, context_.shared.random);
}

void send_queue::settle(send_outcome outcome) {
  const auto found = pending_.extract(outcome.submission);
  if (!found)
    return;
  const auto& [key_name, first, repeats] = found.mapped();
  pending_keys_.erase(key_name);
  if (!outcome.refusal)
    ++context_.shared.counts.messages_sent;
  if (first)
    first(outcome);
  else if (outcome.refusal)
    log_warning("unacknowledged_message_refused", context_.subject(), log_field("reason", reason_of(*outcome.refusal)));
  outcome.is_repeat = true;
  for (const auto& each : repeats)
    each(outcome);
}

void send_queue::maintain_connection() {
  if (!is_connected_)
    return;
  if (context_.shared.counts.idle_senders < context_.shared.idle_senders_max)
    idle_gauge_.set(1);
  if (context_.is_due(last_round_ + (idle_gauge_.get() > 0 ? sender_idle_max : surplus_sender_idle_max))) {
    idle_gauge_.set(0);
    start({send_request::kind::close});
  } else if (context_.is_due(next_keep_alive_)) {
    start({send_request::kind::keep_alive});
  }
}

} // namespace signet::gateway
