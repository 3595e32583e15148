#pragma once
// A whole survey at once.

#include "storage/snapshot/digest.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/views/pruned.hpp"

namespace signet::testing {

inline beginning_mark surveyed(const storage::read_txn& txn, log_index cut,
                               std::size_t piece_bytes = storage::piece_bytes) {
  beginning_mark out{cut};
  storage::piece read;
  do
    read = storage::read_piece(txn, cut, read.next, piece_bytes);
  while (storage::survey(out, read.rows) && !read.next.empty());
  return out;
}

/// Whether the store still shows what its beginning names.
inline bool holds_its_beginning(const storage::read_txn& txn) {
  const auto mark = storage::read_beginning(txn);
  return value(mark.index) == 0 || surveyed(txn, mark.index) == mark;
}

} // namespace signet::testing
