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
struct mention_key {
  digest id{}; ///< a permalink, or a signing key
  log_index index{};
  bool is_copy = false; ///< the record holds a copy of a message that this person has written
  void encode(key_bytes& out) const;
  static std::optional<mention_key> decode(bytes_view raw);
};
struct purge_key {
  log_index erasure{};
  digest id{}; ///< the permalink of the erased person, or one of their keys
  void encode(key_bytes& out) const;
  static std::optional<purge_key> decode(bytes_view raw);
};
/// How far the purge has come in the lanes and the inbox of the id.
struct purge_row {
  permalink recipient{};
  lane_number n{};
  inbox_position position{};
  void encode(bytes& out) const;
  static std::optional<purge_row> decode(bytes_view raw);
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
/// The records that hold something of a person and that neither their lanes nor their inbox lead to
/// (storage/retention/mentions.hpp). Written with the record; erased when it is pruned, or purged of that person.
struct mentions {
  static constexpr stored_table ref{76, "mentions", table_scope::replicated, table_data::metadata};
  using key = mention_key;
  using value = empty_value;
};
/// Erased people whose records are not all redacted yet, oldest erasure first.
struct purges {
  static constexpr stored_table ref{77, "purges", table_scope::replicated, table_data::metadata};
  using key = purge_key;
  using value = purge_row;
};

} // namespace table
} // namespace signet::storage
