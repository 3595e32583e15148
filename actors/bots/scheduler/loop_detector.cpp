#include "actors/bots/scheduler/loop_detector.hpp"

#include "actors/bots/scheduler/actor_turns.hpp"

#include <algorithm>

namespace signet {
namespace {

/// A longer time between two turns ends a streak.
constexpr std::uint64_t streak_gap_ms = 2'000;
constexpr std::size_t streaks_max = 64;

} // namespace

/// A turn feeds a loop if it writes to the bot that has written, tells itself, or sets a timer that is due.
void loop_detector::observe(const loaded_conversation& what, const ended_turn& ended) {
  const auto& turn = ended.turn;
  if (what.party.awaited && what.party.awaited->number != 0) // the size of its journal limits such a handler
    return;
  const auto is_due = [&](const bot_timer& timer) { return value(timer.due) != 0 && timer.due <= turn.now; };
  const bool feeds = (what.party.is_bot && std::ranges::count(ended.messages, turn.user, &bots::outgoing::to) > 0) ||
                     std::ranges::count(turn.mail, what.party.actor, &bot_mail::actor) > 0 ||
                     (turn.cause.what == bot_cause::kind::timer && std::ranges::any_of(turn.timers, is_due));
  if (!feeds && streaks_.empty())
    return;
  const auto name = name_as_actor(what.party.actor, turn.user);
  std::erase_if(streaks_, [&](const auto& each) {
    return each.second.last + streak_gap_ms <= context_.now.steady || (!feeds && each.first == name);
  });
  if (!feeds || (streaks_.size() == streaks_max && !streaks_.contains(name)))
    return;
  auto& row = streaks_[name];
  row.last = context_.now.steady;
  if (++row.turns == context_.rules.restless_turns)
    context_.orders.emplace_back(tell_of_bot{"never_rests", name,
                                             "it has answered itself or another bot " + std::to_string(row.turns) +
                                                 " times without a rest; if that is a loop: signet bot pause " +
                                                 context_.standing.row.name});
}

std::string loop_detector::find_looping() const {
  std::string out;
  for (const auto& [name, row] : streaks_)
    if (row.turns >= context_.rules.restless_turns && context_.now.steady < row.last + streak_gap_ms)
      out = name;
  return out;
}

} // namespace signet
