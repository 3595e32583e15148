#pragma once
// Who waits for the answer of an invocation.

#include "actors/bots/scheduler/scheduler_context.hpp"
#include "actors/bots/scheduler/turn_in_progress.hpp"

namespace signet {

/// The call that has started the invocation which this turn starts or resumes, unless it has been answered.
std::optional<bots::actor_mail> find_caller(const turn_inputs& inputs);
/// Its bot is zero if that was removed.
open_call open_call_of(scheduler_context& context, const bots::actor_mail& call);
/// Whether this mail of a result answers or refuses that call.
bool answers_call(const bots::actor_mail& mail, const bots::actor_mail& call);
bool answers_call(const bot_mail& mail, const open_call& call);

/// An actor waits until the wait in which it has made the call ends. A client has no deadline.
bool is_call_awaited(const storage::read_txn& txn, const open_call& call);

} // namespace signet
