#pragma once
// An actor cancels work that it has sent to another one. The cancellation travels as a refusal, because answers
// overtake the mail that waits behind a suspended handler.
//
// It resumes the suspended invocation, if the canceller has started that. If mail of the canceller may still be
// waiting, its turn also writes a row, which makes the turns of that mail skip their handlers. A marker, which the
// actor tells itself, arrives behind all of that mail. It removes the canceller's delayed tells, and then the row.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

inline bool is_marker(const bots::actor_mail& mail) { return mail.cancels && mail.kind == bots::mail_kind::tell; }

/// Whether `cancel`, which is at `place` in the log, applies to the invocation that `origin` has started.
bool cancels(const bots::actor_mail& cancel, const mail_place& place, const invocation_origin& origin);
/// Whether a tell or call that was sent at `place` has been cancelled since.
bool was_cancelled(conversation_queue& queue, const permalink& user, const bots::actor_mail& mail,
                   const mail_place& place);

/// Adds the row and the marker to a turn that ends `cause`, if that is a cancellation and they are needed.
void note_cancellation(scheduler_context& context, conversation_queue& queue, const bots::turn_cause& cause,
                       bot_turn& turn);
/// Adds to the turn of a marker what that removes.
void finish_cancellation(scheduler_context& context, conversation_queue& queue, const bots::actor_mail& marker,
                         bot_turn& turn);

/// The tell or call that has started the invocation of a dead letter.
std::optional<invocation_origin> find_origin_of_letter(scheduler_context& context, const permalink& user,
                                                       std::uint64_t letter);
/// For a cause that no handler is to see. If it cancels dead letters, their retries deliver it at their next wait.
void keep_cancellation_for_letters(scheduler_context& context, const bots::turn_cause& cause, bot_turn& turn);
/// The timer with which a turn delivers a cancellation that was deferred.
bot_timer cancellation_timer(std::uint64_t invocation);
/// Whether the cause of this turn is a cancellation that must wait, because the handler may be compensating.
bool defers_cancellation(const loaded_conversation& where, const turn_in_progress& what);

} // namespace signet
