#include "actors/bots/scheduler/recurring_timers.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"
#include "schedule.hpp"

#include <algorithm>

namespace signet {
namespace {

/// When the rule cannot be evaluated here, the timer runs again after this time, so that the schedule does not end.
constexpr std::uint64_t fallback_ms = 3'600'000;

} // namespace

void set_next_run(scheduler_context& context, conversation_queue& queue, bot_turn& turn, wall_ms after) {
  const auto& cause = turn.cause;
  if (!is_timer(cause) || cause.timer.is_of_node() || changes_timer(turn, cause))
    return;
  const auto origin = find_timer_origin(cause.timer, cause.due, queue.rows_of(turn.user));
  if (!origin || !origin->repeat)
    return;
  const auto& actor = queue.find(turn.user)->party.actor;
  const auto now = std::max(after, cause.due);
  auto due = wall_ms{value(now) + fallback_ms};
  try {
    due = bots::next_run(*origin->repeat, cause.due, now);
  } catch (const std::invalid_argument& why) { // this node lacks a time zone that an earlier leader had
    context.orders.emplace_back(
        tell_of_bot{"schedule_failed", name_as_actor(actor, turn.user),
                    "the timer \"" + cause.timer.stored() + "\" runs again in an hour, because " + why.what()});
  }
  auto content = context.reads.content_of(turn.user, cause, false);
  const auto& timer = turn.timers.emplace_back(
      bot_timer{cause.timer, due, std::move(std::get<bots::timer_fired>(content.what).payload)});
  timer_origin next{after, origin->id, origin->repeat, true};
  if (origin->period)
    next.period =
        *origin->period + std::max<std::uint64_t>((value(due) - value(cause.due)) / origin->repeat->every_ms, 1);
  turn.rows.emplace_back(timer_origin_row(timer, next)).about = actor.empty() ? turn.user : permalink{};
}

bool is_next_run(const bot_turn& turn, const bot_timer& timer) {
  const auto row = std::ranges::find(turn.rows, timer.name.origin_key(timer.due), &bot_row_change::key);
  if (row == turn.rows.end())
    return false;
  storage::reader in{row->value.data};
  return read_origin(in).is_next_run;
}

} // namespace signet
