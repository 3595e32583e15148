#pragma once
// A recurring timer keeps its rule in its origin row. The turn that ends one run sets the timer for the next.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// Adds the next run to a turn that ends the run of a recurring timer, unless the turn has changed that timer.
void set_next_run(scheduler_context& context, conversation_queue& queue, bot_turn& turn, wall_ms after);
/// Whether set_next_run has added this timer to the turn.
bool is_next_run(const bot_turn& turn, const bot_timer& timer);

} // namespace signet
