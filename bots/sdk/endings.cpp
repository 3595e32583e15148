// What a refusal or a failed wait does when it leaves its handler: what still counts, and who is told.
#include "context_parts.hpp"
#include "signet/dialogue.capnp.h"

#include <algorithm>

namespace signet::bots {
namespace {

using ending_kind = invocation_ending::kind;

constexpr const char* nobody_to_tell_error =
    "the handler refused its input or did not catch a failed call, and no caller or user can be told";

/// Only the answers from outside stay.
void undo_turn(context::parts& turn) {
  auto& result = turn.result;
  result.messages.clear();
  result.timers.clear();
  result.seals.clear();
  result.mail.clear();
  result.state.reset();
  turn.state.reset();
  turn.course.answered = turn.course.answered && !turn.has_answered;
}

/// False: there is nobody to tell.
bool tell_sender(context::parts& turn, context& c) {
  if (!turn.course.answered && turn.answer(mail_kind::refusal, turn.sentence))
    return true;
  const auto* message = std::get_if<message_arrived>(&turn.cause());
  if (message != nullptr && is_refusal_type(message->type)) // two bots would refuse each other without end
    return true;
  if (turn.person().is_zero())
    return false;
  c.send<Refusal>(turn.person(), [&](Refusal::Builder refusal) { refusal.setSentence(turn.sentence); });
  return true;
}

/// For a first turn, and for the answer to a question.
invocation_ending refuse_input(context::parts& turn, context& c) {
  undo_turn(turn);
  if (!tell_sender(turn, c))
    throw error{nobody_to_tell_error};
  return {.is_heard = true};
}

invocation_ending refuse_signal(context::parts& turn, context& c) {
  undo_turn(turn);
  const auto refusal = turn.signal->from.call != 0
                           ? parcel{turn.sentence}
                           : c.make<Refusal>([&](Refusal::Builder out) { out.setSentence(turn.sentence); });
  return {.is_heard = answer_signal(turn, *turn.signal, mail_kind::refusal, refusal)};
}

/// A refusal also reaches a person who no longer waits for an answer. A failure needs somebody who can act on it.
bool is_heard(const context::parts& turn) {
  const auto* mail = std::get_if<actor_mail>(&turn.cause());
  if (mail != nullptr && mail->kind == mail_kind::call)
    return !turn.course.answered;
  if (!turn.uncaught)
    return !turn.person().is_zero();
  return std::holds_alternative<message_arrived>(turn.cause()) && !turn.course.has_replied_to_person;
}

/// The cancellations of the calls that its wait has left unfinished do not count.
bool has_done_nothing(const context::parts& turn) {
  const auto& result = turn.result;
  const auto ends_own_call = [](const actor_mail& mail) { return mail.cancels && mail.call != 0; };
  return result.messages.empty() && result.timers.empty() && result.seals.empty() && result.rows.empty() &&
         std::ranges::all_of(result.mail, ends_own_call) && turn.outside_asked.empty() && !turn.has_changed_state();
}

invocation_ending describe_uncaught(const context::parts& turn, const call_failed& failed) {
  // A catch block can await more work before the failure leaves the handler, and so replace the last one.
  for (const auto& each : {failed.origin, turn.course.last_failure})
    if (each && each->follows_failure && (each->is_given_up || each->is_cancelled))
      return {ending_kind::failed,
              each->subject + " did not finish after an earlier failure, so a compensation may be incomplete"};
  const bool is_given_up = failed.origin && failed.origin->is_given_up;
  const char* what = failed.cancelled ? " was cancelled"
                     : failed.late    ? " timed out"
                     : is_given_up    ? " ran out of attempts"
                                      : " was refused";
  const auto kind = is_given_up ? ending_kind::failed : ending_kind::refused;
  return {failed.cancelled ? ending_kind::cancelled : kind,
          failed.origin ? failed.origin->subject + what + ", and that ended the handler"
                        : "the handler threw call_failed",
          failed.cancelled || is_heard(turn)};
}

/// For a later turn, all of which counts.
invocation_ending end_invocation(context::parts& turn, context& c) {
  keep_changes(turn);
  const auto& course = turn.course;
  auto ending = turn.uncaught ? describe_uncaught(turn, *turn.uncaught) : invocation_ending{.is_heard = is_heard(turn)};
  ending.is_repeatable = course.uses_journal && turn.uncaught && course.last_failure &&
                         turn.uncaught->origin == course.last_failure && has_done_nothing(turn);
  if (ending.is_repeatable) // the handler has only read it
    turn.result.state.reset();
  if (!tell_sender(turn, c) && !ending.is_heard && !course.has_outcomes())
    throw error{nobody_to_tell_error};
  return ending;
}

} // namespace

bool is_refusal_type(std::string_view type) { return type == "Refusal" || type == "signet.failure"; }

bool context::parts::can_roll_back() const {
  return signal != nullptr || !course.ends_call(course.at) || course.now.given_up;
}

void end_with_refusal(context::parts& turn, context& c) {
  auto& course = turn.course;
  course.awaited.clear();
  const bool is_dead_letter = course.now.given_up.has_value();
  auto ending = turn.refuses_signal()                            ? refuse_signal(turn, c)
                : is_dead_letter || !course.ends_call(course.at) ? refuse_input(turn, c)
                                                                 : end_invocation(turn, c);
  if (course.has_outcomes() && !is_dead_letter)
    turn.result.ending = std::move(ending);
}

} // namespace signet::bots
