#pragma once
// SNAPSHOT CHUNKS: all that a store held at a cut, a little in each transaction: the records that were not pruned, then
// the views, by slot and key. Any member gives the same rows at any time, but for contents that have gone since. New
// nodes, backups and `signet verify` begin with them.
//
//   row = slot u8 ‖ size u16 ‖ key ‖ bare u8 ‖ hash of the whole value 32, if bare ‖ size u32 ‖ value

#include "storage/tables/tables.hpp"

#include <functional>

namespace signet::storage {

/// Some rows, and where the next ones begin.
struct snapshot_chunk {
  bytes rows;
  bytes next; ///< slot ‖ key; empty: that was all
};
inline constexpr std::size_t snapshot_chunk_bytes = 512U << 10;

/// `cut`: the snapshot of this store, or the cut that waits. `from`: empty at first. It reads about `size_bytes`, and
/// may find no row in them.
snapshot_chunk read_chunk(const read_txn& txn, log_index cut, bytes_view from,
                          std::size_t size_bytes = snapshot_chunk_bytes);

/// One row of a piece.
struct chunk_row {
  table_ref where;
  row what;
  std::optional<digest> whole_hash; ///< of a bare one
};
/// False: the bytes are no rows, or `visit` has said so.
bool each_chunk_row(bytes_view rows, const std::function<bool(const chunk_row&)>& visit);

} // namespace signet::storage
