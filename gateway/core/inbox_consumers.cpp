#include "gateway/core/inbox_consumers.hpp"

#include "messages/util/hooks.hpp"

namespace signet::gateway {

std::vector<message_id> ids_of(const std::deque<received_ptr>& messages) {
  std::vector<message_id> out(messages.size());
  std::ranges::transform(messages, out.begin(), &received::id);
  return out;
}

bool inbox_consumers::remove(const inbox_consumer* consumer) {
  suspended_.erase(consumer);
  seeking_.erase(consumer);
  return members_.erase(consumer) > 0;
}

void inbox_consumers::give(const inbox_consumer* to, const std::vector<received_ptr>& messages) {
  constexpr std::size_t bytes_while_full_max = 16 << 20;
  const auto found = members_.find(to);
  if (found == members_.end())
    return;
  auto& state = found->second;
  if (!to->is_full())
    state.bytes_while_full = 0;
  if (state.bytes_while_full > bytes_while_full_max)
    suspended_.insert(to);
  std::vector<received_ptr> matching;
  for (const auto& each : messages) {
    if (!to->matches(*each) || state.given.contains(each->id))
      continue;
    if (suspended_.contains(to)) {
      state.withheld.insert(each->id);
      continue;
    }
    state.withheld.erase(each->id);
    state.given.insert(each->id);
    state.bytes_while_full += matching.emplace_back(each)->size_bytes();
  }
  if (matching.empty())
    return;
  if (!state.behind_since)
    begin_lag(state, context_.wall());
  const auto kept_alive = state.consumer;
  kept_alive->take(std::move(matching));
}

void inbox_consumers::give_to_all(const std::vector<received_ptr>& messages) {
  std::vector<const inbox_consumer*> all;
  for (const auto& [consumer, state] : members_)
    all.push_back(consumer);
  for (const auto* each : all)
    give(each, messages);
  report_overlap(messages);
}

bool inbox_consumers::wants_progress() const {
  return std::ranges::any_of(members_, [](const auto& each) { return each.first->wants_progress(); });
}

bool inbox_consumers::skips_deleted() const {
  return std::ranges::any_of(members_, [](const auto& each) { return each.first->skips_deleted(); });
}

void inbox_consumers::give_progress(const std::vector<std::string>& events) {
  for (auto& [consumer, state] : members_)
    if (consumer->wants_progress())
      state.consumer->take_progress(events);
}

void inbox_consumers::forget(const inbox_consumer* of, const message_id& id) {
  if (const auto found = members_.find(of); found != members_.end())
    found->second.given.erase(id);
}

void inbox_consumers::forget(const message_id& id) {
  for (auto& [consumer, state] : members_) {
    state.given.erase(id);
    if (state.withheld.erase(id) > 0)
      report_missed();
  }
}

void inbox_consumers::report_overlap(const std::vector<received_ptr>& messages) {
  if (has_reported_overlap_ || members_.size() < 2)
    return;
  has_reported_overlap_ = std::ranges::any_of(messages, [this](const received_ptr& each) {
    const auto has_it = [&](const auto& reader) {
      return !reader.first->is_searching() && reader.second.given.contains(each->id);
    };
    return each->message.unreadable.empty() && std::ranges::count_if(members_, has_it) > 1;
  });
  if (has_reported_overlap_)
    log_warning("readers_overlap", context_.subject(),
                log_field("reason", "several readers got one message, and the first acknowledgement counts for all") +
                    log_field("next", "if each needs every message, give them their own accounts"));
}

void inbox_consumers::report_missed() const {
  log_warning("reader_missed_messages", context_.subject(),
              log_field("reason", "they were acknowledged by another reader, or expired, while this one was stalled") +
                  log_field("next", "give independent readers their own accounts"));
}

void inbox_consumers::forget_all() {
  for (auto& [consumer, state] : members_) {
    state.consumer->give_back();
    state.given.clear();
    state.withheld.clear();
  }
}

inbox_consumers::demand inbox_consumers::find_demand() {
  constexpr std::chrono::seconds pause_max{1};
  auto out = demand::none;
  for (auto& [consumer, state] : members_) {
    if (suspended_.contains(consumer))
      continue;
    if (!consumer->is_full()) {
      state.full_since.reset();
      out = std::max(out, demand::more);
      continue;
    }
    state.full_since = state.full_since.value_or(context_.now());
    if (!context_.is_due(*state.full_since + pause_max) || SIGNET_BUG("DEAD_READER_STALLS_OTHERS"))
      out = demand::pause;
  }
  return out;
}

void inbox_consumers::begin_lag(member& state, wall_ms now) {
  const auto queued = state.consumer->queued_ids();
  state.behind_since = now;
  state.first_queued = queued.empty() ? std::nullopt : std::optional{queued.front()};
}

/// What another consumer has acknowledged cannot be read again, so a consumer keeps it while it makes progress.
bool inbox_consumers::keeps_queue(const member& state) {
  const auto queued = state.consumer->queued_ids();
  return std::ranges::any_of(queued, [&](const message_id& each) { return !state.given.contains(each); }) &&
         queued.front() != state.first_queued;
}

/// The wall clock also counts the time for which the machine was suspended, and a step backwards only causes an early
/// repeat.
void inbox_consumers::limit_queue_age() {
  const auto now = context_.wall();
  for (auto& [consumer, state] : members_) {
    const bool is_behind = consumer->has_queued() || (consumer->is_full() && !suspended_.contains(consumer));
    if (!is_behind) {
      state.behind_since.reset();
      continue;
    }
    if (state.behind_since && value(now) - value(*state.behind_since) < queue_age_ms_max)
      continue;
    if (!state.behind_since || keeps_queue(state)) {
      begin_lag(state, now);
      continue;
    }
    log_warning("inbox_read_again", context_.subject(), log_field("reason", "a reader has been behind for 30 s"));
    state.behind_since.reset();
    for (const auto& each : state.consumer->give_back())
      if (state.given.erase(each) > 0)
        state.withheld.insert(each);
      else
        report_missed();
    suspended_.insert(consumer);
  }
}

bool inbox_consumers::resume_ready() {
  return std::erase_if(suspended_, [](const inbox_consumer* each) { return !each->is_full() && each->is_ready(); }) > 0;
}

void inbox_consumers::seek_end(const inbox_consumer* consumer) {
  if (members_.contains(consumer))
    seeking_[consumer] = false;
}

bool inbox_consumers::seeks_end() const {
  return std::ranges::any_of(seeking_, [&](const auto& each) { return !suspended_.contains(each.first); });
}

void inbox_consumers::begin_search() {
  for (auto& [consumer, is_in_step] : seeking_)
    is_in_step = true;
}

void inbox_consumers::report_end(const status& how) {
  std::vector<consumer_ptr> answered;
  for (const auto& [consumer, is_in_step] : seeking_)
    if (!how || (is_in_step && !suspended_.contains(consumer)))
      answered.push_back(members_.at(consumer).consumer);
  for (const auto& each : answered)
    if (seeking_.erase(each.get()) > 0)
      each->on_end(how);
}

} // namespace signet::gateway
