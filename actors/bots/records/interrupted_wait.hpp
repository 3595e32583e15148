#pragma once
// The wait that a signal has ended in a turn which became a dead letter. A retry that refuses the signal returns to it.
// Its row is deleted with the journal.

#include "actors/bots/records/blocking_wait.hpp"
#include "actors/bots/records/journal.hpp"

namespace signet {

bot_row_change interrupted_wait_row(std::uint64_t invocation, const blocking_wait& wait);
/// The timer that stores that wait. Stored data: a dead letter from below feature level 5 has none.
std::optional<bot_timer> find_interrupted_wait(std::uint64_t invocation, const row_scan& rows);

} // namespace signet
