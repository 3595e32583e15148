#pragma once
// Every accepted input ends in a result, in a refusal that somebody hears, or in a dead letter. This file decides which
// of them a turn leaves, and who is told. Below feature level 5, it changes nothing.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// For a turn that has not failed. It records how the invocation has ended, and adds
/// a dead letter if nobody can act on a failure. Call it once `turn` holds all of the result.
void settle_ending(scheduler_context& context, const loaded_conversation& where, const turn_in_progress& of,
                   const bots::turn_result& result, bot_turn& turn);
/// For a turn that has failed for the last time. The caller keeps waiting, so this removes the usual refusal from the
/// mail of the dead-letter handler. `rule`: the policy of the handler.
void settle_failure(scheduler_context& context, const loaded_conversation& where, const turn_inputs& inputs,
                    const bots::failure_rule& rule, bot_turn& turn);
/// Makes a dead letter of a turn, with terms that name no call. `person`: zero if there is none.
void add_letter(scheduler_context& context, letter_kind kind, const permalink& person, bot_turn& turn);
/// On whose behalf a turn runs. Zero: nobody.
permalink person_behind(const loaded_conversation& where, const turn_inputs& inputs, const bot_turn& turn);

/// Sets the marks of a turn that retries a dead letter. False: its caller has moved on, so it must not run.
bool admit_retry(scheduler_context& context, const loaded_conversation& where, bot_turn& turn);
/// Leaves the letter as it was.
void decline_retry(scheduler_context& context, conversation_queue& queue, bot_turn turn);

} // namespace signet
