// Invocations in the test environment: journals, pins and dead letters.
#include "node.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

using start = bots::turn_start::kind;

bool ends_call(const waiting& cause) {
  const auto* mail = std::get_if<bots::actor_mail>(&cause.what);
  return cause.is_deadline || (mail != nullptr && mail->answers());
}

void end_wait(conversation& where) {
  where.deadline.reset();
  where.question_deadline.reset();
}

/// The call that this turn starts or resumes. Null: there is none.
const bots::actor_mail* find_caller(const waiting& cause, const turn_plan& plan) {
  const auto& origin = plan.resumed && plan.resumed->origin ? *plan.resumed->origin : cause;
  const auto* mail = std::get_if<bots::actor_mail>(&origin.what);
  return mail != nullptr && mail->kind == bots::mail_kind::call ? mail : nullptr;
}

} // namespace

turn_plan node::plan_turn(const bot_at_work& bot, const conversation& where, const waiting& cause) const {
  turn_plan out{{}, {bot.program}};
  const auto* retried = cause.letter != 0 ? &bot.parts_of_letters.at(cause.letter).stopped : nullptr;
  if (retried != nullptr && ends_call(cause))
    out.resumed = retried->has_journal ? std::optional{*retried} : std::nullopt;
  else if (ends_call(cause) == where.deadline.has_value() || cause.is_deadline || is_cancellation(cause))
    out.resumed = where.suspended;
  const auto* steps = out.resumed ? out.resumed->steps.get() : nullptr;
  out.start = bots::decide_turn_start(cause.what, {.is_retry = cause.letter != 0,
                                                   .is_calling = where.deadline.has_value(),
                                                   .is_deadline = cause.is_deadline,
                                                   .follows_retry = cause.follows_retry,
                                                   .has_journal = out.resumed.has_value(),
                                                   .last_step = steps != nullptr ? &steps->back() : nullptr,
                                                   .last_number = out.resumed ? out.resumed->last_number : 0,
                                                   .is_cancelled = out.resumed && cancels(cause, *out.resumed)});
  if (out.start.what != start::resumes && out.start.what != start::is_rejected)
    out.resumed.reset();
  const auto is_elsewhere = [&](const invocation& of) { return of.release.moved || of.release.program != bot.program; };
  if (where.begun || (retried == nullptr && out.resumed && out.resumed->pinned))
    out.release = where.begun ? where.begun->second : out.resumed->release;
  else if (retried != nullptr)
    out.release.moved = is_elsewhere(*retried) || (out.resumed && is_elsewhere(*out.resumed));
  return out;
}

std::optional<std::string> node::follow_journal(conversation& where, const waiting& cause, const turn_plan& plan,
                                                const bots::turn_request& request, const bots::turn_result& result) {
  using enum bots::journal_update::kind;
  if (auto wrong = bots::validate_journal_update(cause.what, plan.resumed.has_value(), cause.letter != 0, result))
    return wrong;
  const auto update = result.journal ? result.journal->what : keep;
  if (update != suspend) {
    if (update == end && !(cause.letter != 0 && ends_call(cause))) {
      where.suspended.reset();
      end_wait(where);
    }
    return std::nullopt;
  }
  auto step = bots::make_step(request, result);
  auto next = plan.resumed.value_or(invocation{.release = {},
                                               .steps = std::make_shared<std::vector<bots::journal_step>>(),
                                               .first_number = request.number,
                                               .has_journal = true});
  if (auto excess = bots::validate_journal_size(next.size_bytes += size_of(step), result.journal->resumable))
    return excess;
  const auto* came = std::get_if<bots::actor_mail>(&cause.what);
  if (came != nullptr && !came->answers())
    next.origin = cause.letter != 0 ? find_bot(where.bot)->parts_of_letters.at(cause.letter).cause : cause;
  next.was_cancelled = next.was_cancelled || is_cancellation(cause);
  if (next.about.is_zero() && came != nullptr && came->personal)
    next.about = came->about;
  next.steps->push_back(std::move(step));
  start_steps(next, *result.journal);
  const auto wait = bots::suspension_of(result, next.wait);
  next.release = {plan.release.program};
  if (!result.journal->continues) {
    next.last_number = request.number;
    next.delay_ms = now_ms_ - value(request.now);
  }
  const auto due = bots::with_delay(wait.deadline, next.delay_ms);
  next.pinned = next.pinned || wait.blocks || where.begun;
  next.retried = next.retried || cause.letter != 0;
  where.suspended = std::move(next);
  end_wait(where);
  if (value(wait.deadline) != 0) {
    const bots::timer_fired timer{std::string{bots::call_timer}, wait.deadline, to_bytes(as_bytes(wait.callees))};
    (wait.blocks ? where.deadline : where.question_deadline) = waiting{value(due), ++last_order_, timer, 0, 0, true};
  }
  return std::nullopt;
}

void node::reject(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan) {
  if (plan.start.what == start::is_skipped)
    return end_cause(where, cause);
  const auto* call = find_caller(cause, plan);
  bots::turn_result result;
  result.error = plan.start.error;
  add_letter(bot, where, cause, plan, std::move(result), where.attempts + 1);
  if (call != nullptr && cause.letter == 0)
    post(bot, where, bots::refusal_of(*call, bots::erased_call_sentence), cause.depth + 1);
}

std::uint64_t node::add_letter(bot_at_work& bot, conversation& where, const waiting& cause, const turn_plan& plan,
                               bots::turn_result result, std::uint32_t attempts) {
  end_cause(where, cause);
  const auto number = cause.letter != 0 ? cause.letter : ++bot.letters_ever;
  if (cause.letter == 0) {
    auto& parts = bot.parts_of_letters[number] = {where.user, cause, {}, {plan.release}};
    if (plan.resumed && ends_call(cause)) {
      parts.stopped = *std::exchange(where.suspended, std::nullopt);
      end_wait(where);
    }
    bot.letters.push_back({number, bot.name, name_of(where.user), cause.what, {}, 0});
  }
  auto& parts = bot.parts_of_letters.at(number);
  parts.outside = std::move(result.outside);
  parts.stopped.release.moved = parts.stopped.release.moved || plan.release.moved;
  auto& letter = *std::ranges::find(bot.letters, number, &dead_letter::number);
  letter.error = result.error.value_or("");
  letter.trace = result.trace;
  letter.attempts += attempts;
  return number;
}

} // namespace signet::testing
