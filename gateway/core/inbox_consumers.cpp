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

std::set<std::string> inbox_consumers::reader_names() const {
  std::set<std::string> out;
  for (const auto& [consumer, state] : members_)
    out.insert(consumer->reader());
  return out;
}

bool inbox_consumers::needs(const inbox_consumer& consumer, const received& message) const {
  return (message.message.type == bot_publish_type) == (consumer.reader() == bot_publish_reader) &&
         consumer.matches(message) && !readers_.has_done(consumer.reader(), message.message.position) &&
         !members_.at(&consumer).given.contains(message.id);
}

bool inbox_consumers::holds(const message_id& id) const {
  return std::ranges::any_of(
      members_, [&](const auto& each) { return !each.first->is_unbounded() && each.second.given.contains(id); });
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
    if (!needs(*to, *each))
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

void inbox_consumers::forget(const std::string& reader, const message_id& id) {
  for (auto& [consumer, state] : members_)
    if (consumer->reader() == reader || consumer->reader() == clean_reader) {
      state.given.erase(id);
      if (state.withheld.erase(id) > 0 && consumer->reader() == clean_reader)
        report_missed();
    }
}

void inbox_consumers::forget(const message_id& id, bool is_settled) {
  for (auto& [consumer, state] : members_) {
    state.given.erase(id);
    if (state.withheld.erase(id) > 0 && is_settled && consumer->reader() == clean_reader)
      report_missed();
  }
}

void inbox_consumers::report_missed() const {
  log_warning("reader_missed_messages", context_.subject(),
              log_field("reason", "they were acknowledged by another reader, or expired, while this one was stalled") +
                  log_field("next", "give a client that needs every message a persistent session"));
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

std::vector<consumer_ptr> inbox_consumers::resume_ready() {
  std::vector<consumer_ptr> out;
  for (const auto* each : suspended_)
    if (!each->is_full() && each->is_ready())
      out.push_back(members_.at(each).consumer);
  for (const auto& each : out)
    suspended_.erase(each.get());
  return out;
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
