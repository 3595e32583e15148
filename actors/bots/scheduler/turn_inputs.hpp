#pragma once
// What a turn is given, and on which release it runs.

#include "actors/bots/scheduler/conversation_queue.hpp"
#include "invocation_rules.hpp"

namespace signet {

/// Reads the cause and the journal of a turn into `what`, and decides how it begins.
bots::turn_start load_inputs(scheduler_context& context, const conversation_queue& queue,
                             const loaded_conversation& where, turn_in_progress& what);
/// The same for the turn that a running step will cause, whose mail still lacks the outcome. False: the journal is
/// gone.
bool load_inputs_of_continuation(scheduler_context& context, const conversation_queue& queue,
                                 const loaded_conversation& where, turn_in_progress& what);
/// Continues from the checkpoints of earlier attempts, if there are any. Call it after load_inputs.
void load_checkpoints(const conversation_queue& queue, const loaded_conversation& where, turn_in_progress& what);
/// Whether an erasure has deleted the cause or the journal since the turn read them. Such a turn must neither run again
/// nor commit; it begins again from the store, as after a failover.
bool is_ended_by_erasure(scheduler_context& context, const conversation_queue& queue, const loaded_conversation& where,
                         const turn_in_progress& what);
/// Removes the rows about erased people from what the turn has read, and from its journal. False: there are none.
bool drop_erased_rows(bot_reads& reads, turn_in_progress& what);
/// Sets the release and the marks that follow from it. It is called before each run, because an operator may move the
/// invocation meanwhile.
void choose_release(scheduler_context& context, const loaded_conversation& where, turn_in_progress& what);
/// Adds the journal to the order, unless its host has cached the handler. False: it was erased after the turn began.
bool add_journal(conversation_queue& queue, turn_in_progress& what, run_bot_turn& order);
/// Without a host, an id or the journal.
run_bot_turn order_for(const loaded_conversation& where, const turn_in_progress& what);

} // namespace signet
