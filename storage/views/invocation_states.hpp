#pragma once
// The state of each invocation that has not ended, and an index of them, from feature level 4 on.

#include "storage/views/invocations.hpp"

namespace signet::storage {

/// All phases are closed if there is no such row.
invocation_status read_invocation_status(const read_txn& txn, const invocation_key& key);
/// Keeps the index in step, and erases a row without an open phase.
void write_invocation_status(write_txn& txn, const invocation_key& key, const invocation_status& row);

/// The scheduler uses it for turns that are not durable yet. `after` is the work that the turn leaves.
void follow_status(invocation_status& row, const open_work& after, const bot_turn& turn);
/// Call it after write_invocation.
void write_status_of_turn(write_txn& txn, log_index index, const permalink& bot, const bot_turn& turn);
invocation_status status_of_dead_letter(const bot_turn& turn);
/// The turn has ended without a record, because its dead letter was dropped.
void close_turn_phase(invocation_status& row);

/// Adds the rows for the work that is open when the cluster reaches feature level 4.
void list_earlier_invocations(write_txn& txn, wall_ms now);

} // namespace signet::storage
