#pragma once
// Reads finished invocations from the log, so erasure and retention apply to them without any work of their own.

#include "messages/admin/invocations.hpp"
#include "messages/entries/entries.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

/// Nothing: it is not the name of an ending.
std::optional<invocation_end> parse_ending(std::string_view state);
/// Those of the last 7 days, newest first. A zero `bot` stands for all. It reads a bounded part of the log.
result<admin::invocations::page> list_finished_invocations(const storage::read_txn& txn, const permalink& bot,
                                                           invocation_end ending,
                                                           const admin::invocations::list_request& asked, wall_ms now);

struct last_turn {
  log_index index{};
  std::size_t position = 0; ///< among the turns of its record
  bot_turn turn;
};
/// `record`: see admin::invocations::entry.
result<last_turn> find_last_turn(const storage::read_txn& txn, const permalink& bot, const std::string& record);
admin::invocations::entry describe_finished_invocation(const storage::read_txn& txn, const permalink& bot,
                                                       const last_turn& last);

} // namespace signet
