#pragma once
// SNAPSHOT DIGEST: the two digests of a snapshot. Each is a chain of hashes over its rows, in their order.
//
//   rows       every key; the values of plain views; each record as its fully redacted form, which holds its hash and
//   the links
//              of its messages
//   contents   of each perishable view the bare value, and the hash of the whole one
//
// `rows` is the same on all sound nodes. `contents` may differ on one that passed the cut while it caught up, with
// redacted records of later entries.

#include "storage/snapshot/chunks.hpp"

namespace signet::storage {

/// Begin with the index alone. False: these are no rows of a snapshot.
bool add_to_digest(snapshot_mark& so_far, bytes_view rows);

using record_visitor = std::function<void(log_index, const log_record&)>;
/// Adds the rows to the digest, then writes them to a store that holds nothing else. `visit` may write.
bool load_rows(write_txn& txn, snapshot_mark& so_far, bytes_view rows, const record_visitor& visit = nullptr);

} // namespace signet::storage
