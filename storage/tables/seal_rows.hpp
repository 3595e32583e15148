#pragma once
// Keys and values of the tables that seals need; the tables themselves stand in tables.hpp. Integers are big-endian.

#include "messages/entries/entries.hpp"
#include "storage/tables/row_parts.hpp"

namespace signet::storage {

/// index u64
struct index_key {
  log_index index{};
  bool operator==(const index_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<index_key> decode(bytes_view raw);
};

/// level u16 ‖ number u64
struct log_node_key {
  std::uint16_t level = 0;
  std::uint64_t number = 0;
  bool operator==(const log_node_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<log_node_key> decode(bytes_view raw);
};

/// hash 32
struct log_node_row {
  digest hash;
  bool operator==(const log_node_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<log_node_row> decode(bytes_view raw);
};

/// root 32 ‖ time u64 ‖ key 32 ‖ signature 64 ‖ index u64
struct tree_head_row {
  digest root;
  wall_ms time{};
  public_key key;
  signature proof;
  log_index index{};  ///< of the entry that holds it
  bool operator==(const tree_head_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<tree_head_row> decode(bytes_view raw);
};

/// node key 32 ‖ signature of this key 64 ‖ that of the node key 64 ‖ since u64 ‖ ended u64
struct sealing_key_row {
  public_key node;
  signature by_key, by_node;
  log_index since{};  ///< of the entry that named it
  log_index ended{};  ///< of the entry that named another one for this node; 0: it stands
  bool operator==(const sealing_key_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<sealing_key_row> decode(bytes_view raw);
};

/// bot 32 ‖ asked u64 ‖ user 32 ‖ index u64 ‖ leaf u32
struct bot_seal_key {
  permalink bot;
  log_index asked{};
  permalink user;
  log_index index{};
  std::uint32_t leaf = 0;
  bool operator==(const bot_seal_key&) const = default;
  void encode(key_bytes& out) const;
  static std::optional<bot_seal_key> decode(bytes_view raw);
};

/// A row of bot_seals, of one bot.
struct bot_seal_found {
  permalink user;
  sealed_place seal;
  bool operator==(const bot_seal_found&) const = default;
};

} // namespace signet::storage
