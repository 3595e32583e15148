#pragma once
// The ids of turns whose cause does not identify their operations, from feature level 5 on.
//
//   an answer to a question   follows from the path of the question, because a restore can lose the answer
//   a change of presence      includes the time, because a restore reuses the numbers of turns
//   a dead-letter handler     differs from that of the handler
//
// The node offers an id until the turn first acts outside. A program that uses it records it as bots::key_id_note, so
// every later attempt and release has the same keys, and so has a turn that an older program or node has begun.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// From which the ids of the turn's mail and timers follow.
std::string path_of_turn(scheduler_context& context, const turn_in_progress& of);
/// Sets `what.key_id`. Call it before each run.
void offer_key_id(scheduler_context& context, const conversation_queue& queue, turn_in_progress& what);
/// Call it once when a turn is done or set aside. If it has acted outside and leaves its question open, the next answer
/// gets other keys for its effects and requests.
void count_spent_answer(scheduler_context& context, const loaded_conversation& where,
                        const turn_checkpoints& checkpoints, bot_turn& turn);

} // namespace signet
