#pragma once
// Runs a turn whose handler gets rows and records results while it runs.

#include "signet/bot.hpp"

namespace signet::bots {

/// Adds the range that begins at `from` to the rows of the current request. False: the turn has to ask with its result.
using row_source = std::function<bool(const rows_wanted&)>;

/// Returns when the result is durable. False: the turn has to ask with its result.
using checkpoint_sink = std::function<bool(const outside_call&)>;

/// `more_rows` and `checkpoint` may be empty.
turn_result run_turn(const program& of, const turn_request& request, const outside_world& outside,
                     const row_source& more_rows, const checkpoint_sink& checkpoint = {});

/// Sends the progress of a step to the node. It may be empty.
using progress_sink = std::function<void(std::string_view)>;

} // namespace signet::bots
