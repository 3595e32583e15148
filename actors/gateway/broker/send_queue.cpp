#include "actors/gateway/broker/send_queue.hpp"

#include <spdlog/spdlog.h>

namespace signet::gateway {
namespace {

constexpr std::size_t round_messages_max = 4 * batch_messages_max, round_bytes_max = 4 << 20;
constexpr std::chrono::seconds sender_keep_alive_period{15}, sender_idle_max{600}, stall_tolerance{10};

} // namespace

send_queue::send_queue(account_context& context)
    : context_{context}, last_id_{read_u64(random_id<digest>(system_random()).raw.data()) / 2},
      queued_gauge_{context.shared.counts.messages_queued}, stalled_gauge_{context.shared.counts.accounts_stalled} {
  auto unfinished = find_waiting_lanes(context.shared.disk->read(), context.config->id);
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
  sender_ = std::make_shared<message_sender>(context.shared.access, *context.shared.disk, std::move(unfinished));
}

std::optional<std::uint64_t> send_queue::repeat(const deduplication_key& key, const callback& on_outcome) {
  const auto in_progress = pending_keys_.find(key.name);
  const bool is_pending = in_progress != pending_keys_.end();
  const auto accepted =
      is_pending ? std::nullopt : find_key(context_.shared.disk->read(), context_.config->id, key.name);
  if (!is_pending && !accepted)
    return std::nullopt;
  if (key.fingerprint != (is_pending ? in_progress->second.second : accepted->fingerprint)) {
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
  return pending_keys_.contains(name) || find_key(context_.shared.disk->read(), context_.config->id, name);
}

std::uint64_t send_queue::submit(submission message, const std::optional<deduplication_key>& key, callback on_outcome) {
  if (const auto known = key ? repeat(*key, on_outcome) : std::nullopt)
    return *known;
  if (const auto usable = exclusion_ ? tl::make_unexpected(*exclusion_) : context_.shared.disk->check_space();
      !usable) {
    on_outcome({0, usable.error()});
    return 0;
  }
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
  if (!is_running_ && !is_backing_off_ && (has_unfinished_ || !queued_.empty()))
    start_round();
}

/// A round that has not failed yet counts too, because it waits long for nodes that hang.
void send_queue::track_waiting() {
  if (exclusion_ || (pending_.empty() && !is_stalled()))
    waiting_since_.reset();
  else if (!waiting_since_)
    waiting_since_ = in({});
  stalled_gauge_.set(waiting_since_ && in({}) > *waiting_since_ + stall_tolerance ? 1 : 0);
}

void send_queue::start_round() {
  // After a failure, new messages stay here until a round has succeeded, so that they can still be withdrawn.
  std::vector<submission> messages;
  for (std::size_t size = 0; (failures_ == 0 || !has_unfinished_) && !queued_.empty() &&
                             messages.size() < round_messages_max && size < round_bytes_max;
       queued_.pop_front()) {
    size += queued_.front().message.body.size();
    messages.push_back(std::move(queued_.front()));
  }
  is_running_ = is_connected_ = true;
  context_.run_blocking(
      context_.shared.node_threads,
      [sender = sender_, config = context_.config, messages = std::move(messages)]() mutable {
        return sender->run(*config, std::move(messages));
      },
      [this](send_round round) { finish_round(std::move(round)); });
}

void send_queue::finish_round(send_round round) {
  is_running_ = false;
  last_round_ = in({});
  next_keep_alive_ = in(sender_keep_alive_period);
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
    spdlog::info("sending_resumed{}", context_.subject());
  waiting_since_.reset();
}

void send_queue::note_stall(const error& why) {
  ++failures_;
  log_warning("sending_stalled", context_.subject(), log_field("reason", render(why)));
  stall_reason_ = render(why);
  exclusion_.reset();
  if (why.code == ec::banned || why.code == ec::not_invited) {
    exclusion_ = {why.code, "the cluster does not admit this account: " + render(why)};
    refuse_queued([](std::uint64_t) { return true; }, *exclusion_);
  } else if (why.code == ec::disk_full) {
    refuse_queued([](std::uint64_t) { return true; }, cluster_disk_full());
  }
  is_backing_off_ = true;
  context_.post([this] { is_backing_off_ = false; }, retry_delay(why, failures_));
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

void send_queue::tick() {
  if (!is_connected_ || is_running_ || has_unfinished_ || in({}) < next_keep_alive_)
    return;
  is_running_ = true;
  next_keep_alive_ = in(sender_keep_alive_period);
  context_.run_blocking(
      context_.shared.node_threads,
      [sender = sender_, stays = in({}) < last_round_ + sender_idle_max] {
        stays ? sender->keep_alive() : sender->close();
        return stays;
      },
      [this](bool stays) {
        is_running_ = false;
        is_connected_ = stays;
      });
}

} // namespace signet::gateway
