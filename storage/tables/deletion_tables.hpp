#pragma once
// What deletion needs in order to reach copies and counters, from feature level 3 on. The order of a struct's fields is
// its format (row_codec.hpp).

#include "storage/tables/retention_rows.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

struct copy_key {
  log_index index{};
  bool is_item = false;
  std::uint16_t place = 0;
  signet::link link{};
  void encode(key_bytes& out) const;
  static std::optional<copy_key> decode(bytes_view raw);
};
struct copy_row {
  log_index original{};
  permalink author;
  wall_ms expires{};
  bool is_post = false;
  void encode(bytes& out) const;
  static std::optional<copy_row> decode(bytes_view raw);
};
struct original_key {
  log_index original{};
  copy_key copy{};
  void encode(key_bytes& out) const;
  static std::optional<original_key> decode(bytes_view raw);
};
struct released_key {
  permalink recipient;
  log_index index{};
  std::uint16_t leaf = 0;
  void encode(key_bytes& out) const;
  static std::optional<released_key> decode(bytes_view raw);
};
struct released_row {
  std::uint64_t size_bytes = 0;
  void encode(bytes& out) const;
  static std::optional<released_row> decode(bytes_view raw);
};

namespace table {

/// Where a bot has put a signed message. Written by copiesFound; erased with the copy, or when its record is pruned.
struct copies {
  static constexpr stored_table ref{69, "copies", table_scope::replicated, table_data::metadata};
  using key = copy_key;
  using value = copy_row;
};
/// The same rows, by the log index of the original message.
struct originals {
  static constexpr stored_table ref{70, "originals", table_scope::replicated, table_data::metadata};
  using key = original_key;
  using value = empty_value;
};
/// Links of erased messages that may appear again, as a copy or from an author after a restore → the entry that has
/// erased them.
struct tombstones {
  static constexpr stored_table ref{71, "tombstones", table_scope::replicated, table_data::metadata};
  using key = id_key<digest>;
  using value = index_row;
};
/// Deleted unread messages whose bytes no longer count for the inbox quota. Erased when the reader passes them.
struct released {
  static constexpr stored_table ref{72, "released", table_scope::replicated, table_data::metadata};
  using key = released_key;
  using value = released_row;
};

} // namespace table
} // namespace signet::storage
