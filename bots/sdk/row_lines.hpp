#pragma once
// The lines with which a running handler reads rows (docs/reference/bot-protocol/actors.md). It asks as a result with
// `read` does.

#include "signet/turn.hpp"

namespace signet::bots {

/// The environment variable that holds the number of the socket. Without it, a turn asks with its result.
inline constexpr const char* rows_variable = "SIGNET_ROWS_FD";
/// The answer after which the turn has to ask with its result.
inline constexpr std::string_view read_declined = "null";

/// Nothing: the line is not a valid read of this turn.
std::optional<rows_wanted> find_rows_wanted(std::string_view line, const turn_request& of);
std::string to_line(const row_range& range);
/// Throws std::invalid_argument.
row_range read_range(std::string_view line);

} // namespace signet::bots
