#pragma once
// Counts the failed invocations of each bot, and indexes the newest ones. All other endings are only in the log.

#include "messages/entries/entries.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// How the turn ends its invocation. One that becomes a dead letter has failed, but a retry that fails again does not
/// count. Stored data: it is `none` below feature level 5.
invocation_end ending_of(const bot_turn& turn);

inline constexpr std::uint64_t failed_invocations_kept = 10'000;
/// `index`: of the record that holds its last turn.
void add_failed_invocation(write_txn& txn, log_index index, const permalink& bot);
/// Since the bot was first deployed, including those that are no longer indexed.
std::uint64_t count_failed_invocations(const read_txn& txn, const permalink& bot);
/// The newest indexed record before `before` in which an invocation of this bot has failed; 0: there is none.
log_index find_failed_record(const read_txn& txn, const permalink& bot, log_index before);

} // namespace signet::storage
