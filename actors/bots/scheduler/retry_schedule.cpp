#include "actors/bots/scheduler/retry_schedule.hpp"

#include "actor_rules.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/cancellations.hpp"
#include "actors/bots/scheduler/key_ids.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"

namespace signet {
namespace {

constexpr std::uint64_t report_outage_every_ms = 600'000;
constexpr std::size_t outage_name_bytes_max = 64;

} // namespace

bool retry_schedule::record_failure(loaded_conversation& where, turn_in_progress& what, std::string_view error,
                                    std::string_view trace, const bots::failure_rule& rule) {
  auto& turn = what.turn;
  const auto program = context_.program_of(turn.release);
  tell_of_bot report{"turn_failed", name_as_actor(where.party.actor, turn.user), clean(error, bot_error_bytes_max),
                     clean(trace, bot_trace_bytes_max), turn.attempt};
  if (!what.is_given_up()) {
    ++context_.counts.failures;
    turn.error = report.sentence;
    context_.record_failure(turn.release, turn.error);
    if (bots::is_last_attempt(rule, program, turn.attempt, where.retries.outages)) {
      report.event = "dead_letter";
      turn.what = bot_turn::outcome::set_aside;
      turn.trace = report.trace;
      count_spent_answer(context_, where, what.checkpoints, turn);
      what.checkpoints.give_up(turn);
      turn.pause = rule.pause.value_or(program.pause_on_dead_letter);
      if (where.party.awaited && interrupts_wait(turn.cause))
        turn.timers.push_back({where.party.deadline(), {}, {}});
    } else {
      turn.what = bot_turn::outcome::failed;
      turn.trace = turn.span ? report.trace : "";
      where.state.fail();
      // Programs without journals make their effects without saying so before.
      const bool has_acted = has_acted_outside(turn) ||
                             (!rule.outage.empty() && rule.outage != files_outage && rule.outage != queries_outage);
      turn.marks.begun = turn.marks.begun || has_acted;
    }
  }
  where.retries.outage = rule.is_outage() && !what.is_given_up() ? clean(rule.outage, outage_name_bytes_max) : "";
  if (where.retries.outage.empty()) {
    context_.orders.emplace_back(report);
  } else {
    ++where.retries.outages;
    report_outage(where.retries.outage, report);
  }
  return report.event == "dead_letter" && program.last_word;
}

void retry_schedule::report_outage(const std::string& service, const tell_of_bot& failure) {
  std::erase_if(outages_reported_,
                [&](const auto& each) { return each.second + report_outage_every_ms <= context_.now.steady; });
  if (outages_reported_.size() < reported_outages_max && outages_reported_.emplace(service, context_.now.steady).second)
    context_.orders.emplace_back(tell_of_bot{
        "outage", failure.actor,
        "the service " + service + " is unavailable, and turns are waiting: " + failure.sentence, failure.trace});
}

void retry_schedule::schedule(const permalink& user, loaded_conversation& where, bool at_once) {
  const auto usual = std::max(context_.after(context_.rules.retry, std::max(where.ahead.attempts, 1U)),
                              std::exchange(where.retries.not_before, {}));
  const auto until = at_once ? context_.now.steady : usual;
  where.state.back_off(until);
  waiting_.emplace(until, user);
}

std::optional<permalink> retry_schedule::take_due() {
  if (next_due() > context_.now.steady)
    return std::nullopt;
  return waiting_.extract(waiting_.begin()).mapped();
}

} // namespace signet
