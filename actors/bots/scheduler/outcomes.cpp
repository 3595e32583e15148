#include "actors/bots/scheduler/outcomes.hpp"

#include "actors/bots/records/interrupted_wait.hpp"
#include "actors/bots/records/mail_content.hpp"
#include "actors/bots/scheduler/actor_turns.hpp"
#include "actors/bots/scheduler/callers.hpp"
#include "actors/bots/scheduler/client_requests.hpp"
#include "actors/bots/scheduler/erasure_turns.hpp"
#include "actors/bots/scheduler/turn_judge.hpp"
#include "invocation_rules.hpp"
#include "messages/util/hooks.hpp"
#include "storage/views/level.hpp"

namespace signet {
namespace {

constexpr std::string_view unheard_refusal_error =
    "the handler refused its input after it had committed work, and nobody was waiting for its answer";
constexpr std::string_view unheard_signal_error = "the waiting handler refused a signal, and its sender cannot be told";
constexpr std::string_view refused_callback_error =
    "the waiting handler refused the value of a callback, whose sender was told that it was delivered; the URL is "
    "valid again";
constexpr std::string_view replaced_dialogue_error = "a new question has replaced a dialogue that had run calls, steps "
                                                     "or effects, so the rest of that handler did not run";
constexpr std::string_view abandoned_for_erasure_error =
    "the erasure of a person has cancelled this handler, and it did not compensate";
constexpr std::string_view incomplete_compensation = "a compensation may be incomplete";
constexpr std::string_view advice_for_report = "; check what it has done, then drop this letter";

bool has_outcomes(scheduler_context& context) { return context.reads.level() >= storage::level_of_outcomes; }

invocation_end end_of(const bots::turn_result& result) {
  if (!result.ending)
    return invocation_end::done;
  switch (result.ending->what) {
    case bots::invocation_ending::kind::refused: return invocation_end::refused;
    case bots::invocation_ending::kind::cancelled: return invocation_end::cancelled;
    case bots::invocation_ending::kind::failed: break;
  }
  return invocation_end::failed;
}

bool is_cancellation(const turn_inputs& inputs) {
  const auto* came = std::get_if<bots::actor_mail>(&inputs.content.what);
  return came != nullptr && came->cancels;
}

bool was_cancelled(const turn_inputs& inputs) {
  return is_cancellation(inputs) || (inputs.journal.origin && inputs.journal.origin->was_cancelled);
}

/// The sender may hear of the failure, but not that earlier work is still to be undone.
bool fails_to_compensate(const turn_inputs& inputs, const bots::invocation_ending& ending, const bot_turn& turn) {
  if (!turn.marks.resumes || !inputs.invocation->is_shielded || ending.uncaught.empty())
    return false;
  const auto* came = std::get_if<bots::actor_mail>(&inputs.content.what);
  return ending.is_repeatable || (came != nullptr && came->kind == bots::mail_kind::refusal);
}

/// A program cannot see that its caller has moved on, or that a client has not asked for the response.
bool is_heard(scheduler_context& context, const turn_inputs& inputs, const bots::invocation_ending& ending) {
  const auto caller = find_caller(inputs);
  if (!ending.is_heard || ending.uncaught.empty() || !caller || was_cancelled(inputs))
    return ending.is_heard;
  return is_call_of_client(caller->call) ? is_attended_call(caller->call)
                                         : context.reads.is_awaited(open_call_of(context, *caller));
}

bool changes_only_the_node(const bot_turn& turn) {
  return !turn.state && turn.seals.empty() && std::ranges::all_of(turn.rows, is_key_of_node, &bot_row_change::key);
}

void add_call(scheduler_context& context, const turn_inputs& inputs, bot_turn& turn) {
  const auto caller = find_caller(inputs);
  if (!caller)
    return;
  auto& terms = turn.letter.value();
  terms.is_compensating = was_cancelled(inputs) || (turn.marks.resumes && inputs.invocation->is_shielded);
  terms.call = open_call_of(context, *caller);
  const auto earlier = turn.cause.letter != 0 ? context.reads.terms_of(turn.cause.letter) : std::nullopt;
  // Stored data: the caller of a letter from below feature level 5 has had a refusal.
  const bool was_answered = turn.cause.letter != 0 && (!earlier || earlier->terms.is_call_answered);
  terms.is_call_answered =
      was_answered || std::ranges::any_of(turn.mail, [&](const auto& mail) { return answers_call(mail, terms.call); });
  // A client that does not read the answer cannot have acted on it.
  if (terms.is_call_answered && is_call_of_client(caller->call) && !is_attended_call(caller->call))
    terms = {terms.what, terms.sender};
}

/// Only an actor that causes its own work can be slowed down by stopping it. A person is refused when sending.
bool must_stop(scheduler_context& context, const loaded_conversation& where, const turn_inputs& inputs,
               const bot_turn& turn) {
  const bool is_from_timer = !inputs.journal.origin && !is_tell_or_call(turn.cause);
  return !where.party.actor.empty() && is_from_timer && context.reads.has_too_many_letters(turn.user);
}

void report_letter(scheduler_context& context, const loaded_conversation& where, const bot_turn& turn) {
  ++context.counts.failures;
  context.orders.emplace_back(
      tell_of_bot{"dead_letter", name_as_actor(where.party.actor, turn.user), turn.error, turn.trace, turn.attempt});
}

void settle_refused_signal(scheduler_context& context, const loaded_conversation& where, const turn_inputs& inputs,
                           const bots::turn_result& result, bot_turn& turn) {
  const bool is_callback = renew_callback(inputs.content, turn);
  if (!is_callback && (!result.ending || result.ending->is_heard))
    return;
  add_letter(context, letter_kind::report, std::get<bots::actor_mail>(inputs.content.what).about, turn);
  turn.error = is_callback ? refused_callback_error : unheard_signal_error;
  turn.trace = clean(result.trace, bot_trace_bytes_max);
  report_letter(context, where, turn);
}

/// A dialogue that has only asked has nothing to finish or undo.
void settle_replaced_dialogue(scheduler_context& context, const loaded_conversation& where, const turn_inputs& inputs,
                              bot_turn& turn) {
  const auto& work = where.party.work;
  const auto& dialogue = work.suspended && !work.suspended->calls ? work.suspended : work.parked;
  if (!dialogue || !dialogue->pinned || (turn.marks.resumes && inputs.invocation->id == dialogue->id))
    return;
  add_letter(context, letter_kind::report, turn.user, turn);
  turn.error = std::string{replaced_dialogue_error}.append(advice_for_report);
  report_letter(context, where, turn);
}

/// An operator has decided, or the handler's own number of attempts asks for a quick answer to a client.
bool is_failure_an_answer(const bots::actor_mail& caller, const bots::failure_rule& rule, const bot_turn& turn) {
  return (turn.span && turn.span->is_killed) || turn.error.starts_with(bots::aborted_error) ||
         (is_call_of_client(caller.call) && rule.attempts && is_attended_call(caller.call)) ||
         SIGNET_BUG("BUG_ANSWERS");
}

} // namespace

permalink person_behind(const loaded_conversation& where, const turn_inputs& inputs, const bot_turn& turn) {
  if (where.party.actor.empty())
    return turn.user;
  if (turn.marks.resumes)
    return inputs.journal.about;
  const auto* came = std::get_if<bots::actor_mail>(&inputs.content.what);
  return came != nullptr && came->personal ? came->about : permalink{};
}

void add_letter(scheduler_context& context, letter_kind kind, const permalink& person, bot_turn& turn) {
  if (has_outcomes(context))
    turn.letter = {kind, person.is_zero() ? turn.user : context.reads.recipient_for(person)};
}

void settle_ending(scheduler_context& context, const loaded_conversation& where, const turn_in_progress& of,
                   const bots::turn_result& result, bot_turn& turn) {
  if (!has_outcomes(context))
    return;
  const auto& inputs = *of.inputs;
  if (asks_person(result))
    return settle_replaced_dialogue(context, where, inputs, turn);
  if (turn.marks.journal == journal_change::suspends || storage::makes_call(turn))
    return;
  if (turn.marks.resumes && result.journal->what == bots::journal_update::kind::keep) {
    if (is_tell_or_call(turn.cause))
      settle_refused_signal(context, where, inputs, result, turn);
    return;
  }
  turn.marks.ended = end_of(result);
  if (is_abandoned_for_erasure(context, inputs, turn)) {
    turn.marks.ended = invocation_end::failed;
    add_letter(context, letter_kind::report, {}, turn);
    turn.error = std::string{abandoned_for_erasure_error}.append(advice_for_report);
    return report_letter(context, where, turn);
  }
  if (!result.ending || SIGNET_BUG("FAILURE_UNLISTED"))
    return;
  const auto& ending = *result.ending;
  const bool is_incomplete = fails_to_compensate(inputs, ending, turn);
  if (!is_incomplete && is_heard(context, inputs, ending))
    return;
  turn.marks.ended = invocation_end::failed;
  // A dialogue that is set aside would keep waiting for its person, and a retry would only repeat a cancellation.
  const bool can_retry = ending.is_repeatable && turn.marks.resumes && inputs.invocation->calls &&
                         changes_only_the_node(turn) && !is_cancellation(inputs);
  add_letter(context, can_retry ? letter_kind::uncaught : letter_kind::report, person_behind(where, inputs, turn),
             turn);
  std::string advice{is_incomplete && !ending.uncaught.ends_with(incomplete_compensation) ? "; " : ""};
  advice.append(advice.empty() ? "" : incomplete_compensation).append(can_retry ? "" : advice_for_report);
  turn.error =
      clean(ending.uncaught.empty() ? unheard_refusal_error : ending.uncaught, bot_error_bytes_max - advice.size()) +
      advice;
  turn.trace = clean(result.trace, bot_trace_bytes_max);
  turn.pause = must_stop(context, where, inputs, turn);
  if (can_retry) {
    turn.what = bot_turn::outcome::set_aside;
    turn.marks.journal = journal_change::unchanged;
    add_call(context, inputs, turn);
  }
  report_letter(context, where, turn);
}

void settle_failure(scheduler_context& context, const loaded_conversation& where, const turn_inputs& inputs,
                    const bots::failure_rule& rule, bot_turn& turn) {
  if (!has_outcomes(context))
    return;
  const auto caller = find_caller(inputs);
  const auto& origin = inputs.journal.origin;
  if (const auto* call = caller ? &*caller : origin ? &origin->mail : nullptr) {
    const auto open = open_call_of(context, *call);
    std::erase_if(turn.mail, [&](const bot_mail& mail) {
      return answers_call(mail, open) && as_text(decode_mail(mail.content).body) == failed_call_sentence;
    });
  }
  const auto is_answered = [&] {
    const auto open = open_call_of(context, *caller);
    return std::ranges::any_of(turn.mail, [&](const bot_mail& mail) { return answers_call(mail, open); });
  };
  if (caller && !is_answered() && is_failure_an_answer(*caller, rule, turn))
    refuse_caller(context, *caller, failed_call_sentence, turn, true);
  if (turn.marks.resumes && is_tell_or_call(turn.cause) && turn.cause.letter == 0)
    turn.rows.push_back(interrupted_wait_row(inputs.invocation->id, where.party.awaited.value()));
  add_letter(context, letter_kind::turn, person_behind(where, inputs, turn), turn);
  add_call(context, inputs, turn);
  turn.pause = turn.pause || must_stop(context, where, inputs, turn);
}

bool admit_retry(scheduler_context& context, const loaded_conversation& where, bot_turn& turn) {
  const auto found = context.reads.terms_of(turn.cause.letter);
  if (!found)
    return true;
  const auto& terms = found->terms;
  turn.marks.manner = found->mode == retry_mode::cancel     ? retry_manner::cancels
                      : terms.what == letter_kind::uncaught ? retry_manner::repeats_steps
                                                            : retry_manner::as_recorded;
  turn.marks.keeps_caller = terms.owes_answer() && context.reads.is_awaited(terms.call);
  const bool is_orphan = terms.has_call() && !turn.marks.keeps_caller && !terms.is_compensating;
  // A turn that has begun or has failed before is not interrupted.
  return !is_orphan || found->mode != retry_mode::plain || where.is_bound() || SIGNET_BUG("RETRY_AFTER_UNDO");
}

void decline_retry(scheduler_context& context, conversation_queue& queue, bot_turn turn) {
  auto letter = context.reads.letter(turn.cause.letter);
  turn.what = bot_turn::outcome::set_aside;
  turn.letter = context.reads.terms_of(turn.cause.letter).value().terms;
  turn.release = context.reads.invocation_of(turn.user, turn.cause.letter).value().release;
  turn.seed = seed_without_handler;
  turn.marks = {};
  turn.outside = std::move(letter.outside);
  turn.error = std::move(letter.error);
  turn.trace = std::move(letter.trace);
  context.orders.emplace_back(
      tell_of_bot{"retry_declined", name_as_actor(queue.find(turn.user)->party.actor, turn.user),
                  "dead letter " + std::to_string(turn.cause.letter) + " was not retried: its caller has moved on"});
  queue.end_turn(std::move(turn), {});
}

} // namespace signet
