#pragma once
// PLACEMENT: whether a file is durable in the bucket or must be on the nodes' disks. The answers depend on whether this
// store was restored, so apply must not use them.

#include "storage/views/file_bucket.hpp"

namespace signet::storage {

/// False in a restored cluster until it has taken the prefix over.
bool is_claimed(const read_txn& txn, const file_bucket_row& bucket);
/// Whether the bucket alone keeps this file durable, so that local copies may be evicted.
bool is_safe_in_bucket(const read_txn& txn, const file_row& file);
/// Whether this is garbage that should be deleted now. Garbage of another owner is kept while its file exists: before a
/// takeover, and for takeover_keep_days after it.
bool is_due_for_deletion(const read_txn& txn, const file_object& object, wall_ms now);
/// Whether every node should have this stored file on its disk.
bool needs_local_copy(const read_txn& txn, const file_row& file);

} // namespace signet::storage
