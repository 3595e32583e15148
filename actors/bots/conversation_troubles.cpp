// Of conversation_queue: what becomes of a turn that fails, and what the operator is told.
#include "actor_rules.hpp"
#include "actors/bots/actor_turns.hpp"
#include "actors/bots/cancellations.hpp"
#include "actors/bots/turn_judge.hpp"
#include "invocation_rules.hpp"

#include <cassert>

namespace signet {
namespace {

constexpr std::uint64_t tell_outage_every_ms = 600'000, rest_ms = 2'000;
constexpr std::size_t troubles_max = 64, outage_name_bytes_max = 64;

} // namespace

void conversation_queue::run_again(turn_so_far what) {
  auto& where = conversations_.at(what.turn.user);
  what.id = where.running = next_turn_id();
  const auto user = what.turn.user;
  if (where.party.work.begun && where.unwritten > 0)
    awaiting_commit_.insert_or_assign(user, std::move(what));
  else
    unfinished(where.suspect).push_back(std::move(what));
}

void conversation_queue::add_checkpoint(turn_so_far& what, std::span<const bot_outside_call> results) {
  auto& turn = what.turn;
  turn.marks.begun = true;
  bot_turn record;
  record.user = turn.user;
  record.number = turn.number;
  record.attempt = turn.attempt;
  record.cause = turn.cause;
  record.release = turn.release;
  record.now = turn.now;
  record.seed = turn.seed;
  record.what = bot_turn::outcome::failed;
  record.marks = turn.marks;
  record.marks.journal = journal_change::begins;
  if (what.checkpoints)
    record.rows = what.checkpoints->next_rows(turn, results);
  assert(what.id != 0);
  conversations_.at(turn.user).running = what.id;
  end_turn(std::move(record), {});
}

bool conversation_queue::is_aborted(const permalink& user, const conversation& what) const {
  return what.ahead.attempts > 0 && find_row(abort_key(what.ahead.turn + 1), rows_of(user));
}

void conversation_queue::reject_turn(bot_turn turn, std::string_view error) {
  turn.what = bot_turn::outcome::set_aside;
  turn.error = error;
  ++scene_.counts.failures;
  scene_.orders.emplace_back(tell_of_bot{
      "dead_letter", name_as_actor(conversations_.at(turn.user).party.actor, turn.user), turn.error, {}, turn.attempt});
  end_turn(std::move(turn), {});
}

/// One more failed attempt; after the last one a last word, and a dead letter.
void conversation_queue::fail_turn(turn_so_far what, std::string_view error, std::string_view trace,
                                   const bots::failure_rule& rule) {
  auto& turn = what.turn;
  auto& where = conversations_.at(turn.user);
  const auto program = scene_.program_of(turn.release);
  tell_of_bot news{"turn_failed", name_as_actor(where.party.actor, turn.user), clean(error, bot_error_bytes_max),
                   clean(trace, bot_trace_bytes_max), turn.attempt};
  if (!what.is_given_up()) {
    ++scene_.counts.failures;
    turn.error = news.sentence;
    scene_.record_failure(turn.release, turn.error);
    if (bots::is_last_attempt(rule, program, turn.attempt, where.excused)) {
      news.event = "dead_letter";
      turn.what = bot_turn::outcome::set_aside;
      turn.trace = news.trace;
      turn.pause = rule.pause.value_or(program.pause_on_dead_letter);
      if (where.party.calling && interrupts_wait(turn.cause))
        turn.timers.push_back({std::string{where.party.deadline()}, {}, {}});
      where.not_before = {};
    } else {
      turn.what = bot_turn::outcome::failed;
      where.not_before = never; // until it is durable
      // Programs without journals make their effects without saying so before.
      const bool has_acted = has_acted_outside(turn) ||
                             (!rule.outage.empty() && rule.outage != files_outage && rule.outage != queries_outage);
      turn.marks.begun = turn.marks.begun || (scene_.has_journals && has_acted);
    }
  }
  where.outage = rule.is_outage() && !what.is_given_up() ? clean(rule.outage, outage_name_bytes_max) : "";
  if (where.outage.empty()) {
    scene_.orders.emplace_back(news);
  } else {
    ++where.excused;
    std::erase_if(outages_told_,
                  [&](const auto& told) { return told.second + tell_outage_every_ms <= scene_.now.steady; });
    if (outages_told_.size() < troubles_max && outages_told_.emplace(where.outage, scene_.now.steady).second)
      scene_.orders.emplace_back(
          tell_of_bot{"outage", news.actor,
                      "the service " + where.outage + " is unavailable, and turns are waiting: " + news.sentence});
  }
  if (news.event == "dead_letter" && program.last_word)
    return run_again(std::move(what));
  if (what.is_given_up() && turn.cause.mail.answers)
    note_cancellation(scene_, *this, scene_.reads.content_of(turn.user, turn.cause, false).what, turn);
  end_turn(std::move(turn), {}, std::move(what.checkpoints));
}

/// A turn feeds a loop if it writes to the bot that has written, tells itself, or sets a timer that is due.
void conversation_queue::watch_for_rest(const conversation& what, const ended_turn& ended) {
  const auto& turn = ended.turn;
  const auto is_due = [&](const bot_timer& timer) { return value(timer.due) != 0 && timer.due <= turn.now; };
  const bool feeds = (what.party.is_bot && std::ranges::count(ended.messages, turn.user, &bots::outgoing::to) > 0) ||
                     std::ranges::count(turn.mail, what.party.actor, &bot_mail::actor) > 0 ||
                     (turn.cause.what == bot_cause::kind::timer && std::ranges::any_of(turn.timers, is_due));
  if (!feeds && streaks_.empty())
    return;
  const auto name = name_as_actor(what.party.actor, turn.user);
  std::erase_if(streaks_, [&](const auto& each) {
    return each.second.last + rest_ms <= scene_.now.steady || (!feeds && each.first == name);
  });
  if (!feeds || (streaks_.size() == troubles_max && !streaks_.contains(name)))
    return;
  auto& row = streaks_[name];
  row.last = scene_.now.steady;
  if (++row.turns == scene_.rules.restless_turns)
    scene_.orders.emplace_back(tell_of_bot{"never_rests", name,
                                           "it has answered itself or another bot " + std::to_string(row.turns) +
                                               " times without a rest; if that is a loop: signet bot pause " +
                                               scene_.standing.row.name});
}

void conversation_queue::show_troubles(bot_picture& out) const {
  for (const auto& [user, each] : conversations_)
    if (!each.outage.empty() && (out.outages.size() < troubles_max || out.outages.contains(each.outage)))
      ++out.outages[each.outage];
  for (const auto& [name, row] : streaks_)
    if (row.turns >= scene_.rules.restless_turns && scene_.now.steady < row.last + rest_ms)
      out.restless = name;
}

} // namespace signet
