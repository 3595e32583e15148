#pragma once
// What the runner does while an erasure is pending (storage/views/pending_erasures.hpp).

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// Whether the actor that waits for this call, or one that waits for that actor, is cancelled by an erasure or is
/// compensating. It passes its own cancellation on, and the call may be its undo.
bool is_cancelled_through_caller(const storage::read_txn& txn, open_call call);

/// Whether the store holds this call, or the invocation that it has started, and no pending erasure will delete that.
bool outlasts_erasure(const storage::read_txn& txn, const open_call& call, const storage::bot_user_key& callee);
/// Impersonal work continues after an erasure, so a turn that an erasure has cancelled does not cancel such calls.
void spare_impersonal_calls(scheduler_context& context, const conversation_queue& queue, const turn_inputs& inputs,
                            bot_turn& turn);

/// Whether no handler is to see the cause of this turn: it is new input of a person who is being erased, or the
/// cancellation of an invocation that gets one from its caller.
bool is_skipped_for_erasure(scheduler_context& context, const loaded_conversation& where, const turn_in_progress& what);
/// Whether an erasure has cancelled an invocation that may have acted, and its last turn does nothing about that.
bool is_abandoned_for_erasure(scheduler_context& context, const turn_inputs& inputs, const bot_turn& turn);

} // namespace signet
