#include "actors/bots/scheduler/unwritten_turns.hpp"

#include "actors/bots/records/step_timers.hpp"
#include "actors/bots/scheduler/client_replies.hpp"
#include "actors/bots/scheduler/loaded_conversation.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"

#include <algorithm>
#include <cassert>

namespace signet {

row_scan unwritten_turns::rows_of(const permalink& user) const {
  return [this, user](const std::string& from, const std::function<bool(bot_row_change)>& visit) {
    const auto stored = [&](const std::string& first, const auto& take) { context_.reads.rows(user, first, take); };
    rows_.scan(user, from, stored, visit);
  };
}

bool unwritten_turns::has_handled(const permalink& user, const bot_cause& cause) const {
  return std::ranges::any_of(turns_, [&](const ended_turn& each) {
    return each.turn.user == user && each.turn.is_final() &&
           (each.turn.cause == cause || changes_timer(each.turn, cause));
  });
}

steady_ms unwritten_turns::write_at(std::size_t ready, std::size_t quick_steps, std::size_t quick_turns) const {
  if (turns_.empty())
    return never;
  const bool is_small = turns_.size() < context_.rules.unwritten_max / 4 && size_bytes_ < bot_entry_bytes_full / 4;
  if (ready >= context_.rules.backlog_min && is_small && std::ranges::all_of(turns_, &ended_turn::can_wait))
    return turns_.front().ended_at + context_.rules.backlog_delay_ms;
  const auto is_step_or_its_start = [](const ended_turn& each) {
    return each.turn.continues_step() ||
           std::ranges::any_of(each.turn.timers, &timer_name::is_of_step, &bot_timer::name);
  };
  if (turns_.size() < quick_steps && is_small && std::ranges::all_of(turns_, is_step_or_its_start))
    return turns_.front().ended_at + context_.rules.step_outcome_delay_ms;
  const auto is_outcome = [](const ended_turn& each) {
    return std::ranges::any_of(each.turn.timers, &timer_name::is<timers::step_outcome>, &bot_timer::name);
  };
  if (std::ranges::all_of(turns_, is_outcome))
    return turns_.front().ended_at + context_.rules.step_outcome_delay_ms;
  return turns_.size() < quick_turns && is_small ? turns_.front().ended_at + context_.rules.quick_turn_delay_ms
                                                 : steady_ms{};
}

const ended_turn& unwritten_turns::push(ended_turn ended) {
  ended.ended_at = context_.now.steady;
  ended.size_bytes = size_of(ended.turn, ended.messages);
  size_bytes_ += ended.size_bytes;
  rows_.add(turns_.emplace_back(std::move(ended)).turn);
  return turns_.back();
}

ended_turn unwritten_turns::pop() {
  assert(!turns_.empty());
  rows_.remove(turns_.front().turn);
  auto out = std::move(turns_.front());
  turns_.pop_front();
  size_bytes_ -= out.size_bytes;
  assert(turns_.empty() == (size_bytes_ == 0));
  return out;
}

void unwritten_turns::remove(const permalink& user, std::size_t from) {
  rows_.remove_all_of(user);
  std::size_t position = 0;
  std::erase_if(turns_, [&](const ended_turn& each) {
    const bool is_removed = position++ >= from && each.turn.user == user;
    size_bytes_ -= is_removed ? each.size_bytes : 0;
    return is_removed;
  });
  for (const auto& each : turns_)
    if (each.turn.user == user)
      rows_.add(each.turn);
}

void unwritten_turns::remove_replies_of(std::size_t at) { remove_replies(turns_.at(at).turn, turns_.at(at).messages); }

void unwritten_turns::clear() {
  rows_.clear();
  turns_.clear();
  size_bytes_ = 0;
}

} // namespace signet
