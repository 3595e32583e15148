#pragma once
// A whole survey at once.

#include "storage/snapshot/digest.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/pruned.hpp"

namespace signet::testing {

inline snapshot_mark digested(const storage::read_txn& txn, log_index cut,
                              std::size_t snapshot_chunk_bytes = storage::snapshot_chunk_bytes) {
  snapshot_mark out{cut};
  storage::snapshot_chunk read;
  do
    read = storage::read_chunk(txn, cut, read.next, snapshot_chunk_bytes);
  while (storage::add_to_digest(out, read.rows) && !read.next.empty());
  return out;
}

/// Whether the store still shows what its beginning names.
inline bool holds_its_snapshot(const storage::read_txn& txn) {
  const auto mark = storage::read_snapshot_mark(txn);
  return value(mark.index) == 0 || digested(txn, mark.index) == mark;
}

} // namespace signet::testing
