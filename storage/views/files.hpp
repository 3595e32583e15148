#pragma once
// FILES as the log knows them: announced, stored on a majority, named by messages. Their bytes: storage/files.

#include "storage/views/read.hpp"

namespace signet::storage {

struct applying;

std::optional<file_row> find_file(const read_txn& txn, const digest& id);
/// The same if `who` may read it and pass it on: it is stored, and theirs or named by a message from them or to them.
std::optional<file_row> find_file_for(const read_txn& txn, const digest& id, const permalink& who);

/// announced: banned, quota. stored, lost: not_found. dropped: already_exists, while it is named or may still be.
/// stored: version_conflict, while files belong in a bucket (file_bucket.hpp).
ec validate_file_change(const read_txn& txn, wall_ms now, const file_change& what);
ec change_file(applying& at, const file_change& what);
/// Its objects in the bucket become unreadable at once, even if they cannot be deleted.
void delete_file(applying& at, const digest& id);
/// `life_s`: how long it waits for a message, unless one names it already.
void mark_stored(write_txn& txn, wall_ms now, file_row file, std::uint32_t life_s);

} // namespace signet::storage
