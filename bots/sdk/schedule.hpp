#pragma once
// When a recurring timer is due. Only the node links this: docs/bots/schedules.md.

#include "signet/turn.hpp"

namespace signet::bots {

/// The first run after `now`. `previous` is when the run before was due, or `now` for a new timer.
/// Throws std::invalid_argument with a sentence for the author of the program if the rule or the zone is invalid.
wall_ms next_run(const recurrence& rule, wall_ms previous, wall_ms now);

} // namespace signet::bots
