#include "actors/bots/scheduler/due_steps.hpp"

namespace signet {

bool awaits_step(const loaded_conversation& where, const step_id& step) {
  const auto& suspended = where.party.work.suspended;
  return suspended && suspended->id == step.invocation && where.party.awaited &&
         where.party.awaited->number == step.wait;
}

void due_steps::add(const permalink& user, const timer_name& name, wall_ms due) {
  if (timers_[user].try_emplace(name, timer{name.step(), due}).second)
    changed_.insert(user);
}

void due_steps::remove(const permalink& user, const timer_name& name) {
  if (const auto found = timers_.find(user);
      found != timers_.end() && found->second.erase(name) > 0 && found->second.empty())
    timers_.erase(found);
}

void due_steps::follow_ended(const bot_turn& turn) {
  mark_changed(turn.user);
  if (!turn.is_final() || !is_timer(turn.cause) || !turn.cause.timer.is_of_step())
    return;
  timers_[turn.user].insert_or_assign(turn.cause.timer, timer{.step = {}, .is_handled = true});
  for (const auto& each : turn.timers)
    if (each.name.is<timers::step_outcome>())
      add(turn.user, each.name, each.due);
}

void due_steps::follow_durable(const bot_turn& turn, wall_ms now) {
  if (turn.is_final() && is_timer(turn.cause))
    remove(turn.user, turn.cause.timer);
  if (turn.marks.keeps_wait)
    add(turn.user, turn.cause.timer, turn.cause.due);
  for (const auto& each : turn.timers)
    if (each.name.is<timers::step_attempt>() && each.due <= now && !turn.letter)
      add(turn.user, each.name, each.due);
  mark_changed(turn.user);
}

const due_steps::timer_map& due_steps::of(const permalink& user) const {
  static const timer_map none;
  const auto found = timers_.find(user);
  return found == timers_.end() ? none : found->second;
}

std::optional<bot_cause> due_steps::next_outcome(const permalink& user, const loaded_conversation& where) const {
  std::optional<bot_cause> out;
  for (const auto& [name, each] : of(user))
    if (!each.is_handled && name.is<timers::step_outcome>() && (!out || each.due < out->due) &&
        awaits_step(where, each.step))
      out = cause_of_timer(name, each.due);
  return out;
}

void due_steps::mark_changed(const permalink& user) {
  if (timers_.contains(user))
    changed_.insert(user);
}

} // namespace signet
