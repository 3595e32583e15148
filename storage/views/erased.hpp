#pragma once
// Which people and inboxes are erased, and the retention rules. storage/retention deletes the contents.

#include "storage/views/read.hpp"

namespace signet::storage {

retention_row read_retention(const read_txn& txn);
bool is_erased(const read_txn& txn, const permalink& who);
/// Up to here nothing of this inbox is served, whatever its records still hold.
inbox_position inbox_gone(const read_txn& txn, const permalink& who);
/// Nor is anything of such a batch.
bool is_signed_by_erased(const read_txn& txn, const stored_batch& batch);

/// From now on, nothing up to this position is served or counts against the quota.
void clear_inbox(write_txn& txn, const permalink& who, inbox_position up_to);

} // namespace signet::storage
