#pragma once
// How the request of a client reaches an actor. Only the actor runs a handler, so a bad request cannot stop the
// client's conversation.
//
//   conversation   turns the message into a call, and does not wait for it
//   actor          answers, refuses or fails as for any call; client_replies.hpp makes the reply of that
//
// A client cancels a request by its link. Its conversation then cancels that call, as an actor would.
//
// A callback travels as a refusal, because answers overtake the mail that waits behind a suspended handler. The actor
// removes the callback's timer, tells itself the signal, and answers, all in one turn.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// Whether a call with this number comes from a client.
bool is_call_of_client(std::uint64_t call);
/// Whether the client that has made this call waits for its outcome, or can ask for it later.
bool is_attended_call(std::uint64_t call);
/// Makes the URL of a callback valid again, in the turn that has refused its signal. False: the signal has none.
bool renew_callback(const cause_content& signal, bot_turn& turn);
std::optional<trace_context> find_traceparent(const bots::message_arrived& message);
/// Ends the turn if it is one of those above that run no handler. False: it is another one.
bool serve_client(scheduler_context& context, conversation_queue& queue, turn_in_progress& what);

/// No wait may take such a signal. Its `callback` is the id of the invocation that has created the URL.
bool is_callback_of_other_invocation(const cause_content& signal, std::uint64_t invocation);
/// If the cause is a client's answer to a callback URL: the name of that callback's timer.
std::optional<std::string> find_answered_callback(const cause_content& content);

} // namespace signet
