#pragma once
// The lines with which a running handler makes the result of an effect durable
// (docs/reference/bot-protocol/journals.md). It sends a result that has only `id` and the new entries of `outside`.

#include "signet/turn.hpp"

namespace signet::bots {

/// The environment variable that holds the number of the socket. Without it, a turn asks with its result.
inline constexpr const char* checkpoints_variable = "SIGNET_CHECKPOINTS_FD";

struct checkpoint_answer {
  std::uint64_t id = 0;
  bool is_durable = false; ///< false: the turn has to ask with its result
};

/// Nothing: the line is not valid.
std::optional<turn_result> read_checkpoint(std::string_view line);
std::string to_line(const checkpoint_answer& answer);
/// Throws std::invalid_argument.
checkpoint_answer read_checkpoint_answer(std::string_view line);

} // namespace signet::bots
