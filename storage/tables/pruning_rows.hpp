#pragma once
// Keys and values of a log whose snapshot moves. The order of a struct's fields is its format (row_codec.hpp).

#include "messages/entries/retention_command.hpp"
#include "storage/tables/rows.hpp"

namespace signet::storage {

/// A round sweeps, ends with a cut, and is over when that cut is the snapshot.
struct pruning_row {
  log_index front{}; ///< records behind it have not been looked at
  wall_ms began{};   ///< the newest round; before the first one, the rise of the level
  bool sweeps = false;
  bool has_pruned = false; ///< in this round
  log_index revisits{};    ///< how far this round has come in that table
  log_index cut{};
  snapshot_mark base_snapshot;
  bool waits() const { return cut > base_snapshot.index; }
  void encode(bytes& out) const;
  static std::optional<pruning_row> decode(bytes_view raw);
};

/// A complete subtree of the tree over the log.
struct pruned_row {
  std::uint8_t level = 0;
  digest hash;
  void encode(bytes& out) const;
  static std::optional<pruned_row> decode(bytes_view raw);
};

/// By then this device had acknowledged so much.
struct old_cursor_key {
  wall_ms time{};
  cursor_key whose;
  void encode(key_bytes& out) const;
  static std::optional<old_cursor_key> decode(bytes_view raw);
};

/// Of a message whose record is pruned.
struct edge_row {
  signet::link link;
  void encode(bytes& out) const;
  static std::optional<edge_row> decode(bytes_view raw);
};

/// The snapshot of this store.
struct snapshot_mark_row {
  snapshot_mark mark;
  void encode(bytes& out) const;
  static std::optional<snapshot_mark_row> decode(bytes_view raw);
};

/// How far a store has taken in a snapshot.
struct loading_row {
  snapshot_mark wanted, so_far;
  std::uint64_t size_bytes = 0;
  bool done = false;
  bytes place;
  void encode(bytes& out) const;
  static std::optional<loading_row> decode(bytes_view raw);
};

} // namespace signet::storage
