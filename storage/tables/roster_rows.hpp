#pragma once
// Keys and values of who is in, and of the keys of nodes. The order of a struct's fields is its format (row_codec.hpp).
#include "messages/entries/roster.hpp"
#include "storage/tables/row_parts.hpp"

namespace signet::storage {

struct traffic {
  std::uint64_t messages = 0, size_bytes = 0;
};

/// What holds for everybody.
struct roster_rules_row {
  admission_rule admission = admission_rule::open;
  quotas limits;
  void encode(bytes& out) const;
  static std::optional<roster_rules_row> decode(bytes_view raw);
};

/// Counts begin where the log has risen to level 2.
struct person_row {
  bool added = false; ///< by name: needs no invitation
  bool banned = false;
  quotas limits;
  std::uint32_t day = 0;            ///< since 1970: of `today`
  traffic today, sent;              ///< messages that were accepted, and bytes of all batches in the log
  std::uint64_t received_bytes = 0; ///< of bodies
  std::uint64_t waiting_bytes = 0;  ///< of the runs of the inbox that end behind `read`
  inbox_position read{};
  void encode(bytes& out) const;
  static std::optional<person_row> decode(bytes_view raw);
};

/// It stays when it is over, so its word is never given out again.
struct invitation_row {
  log_index index{}; ///< of its entry: what the operator calls it
  wall_ms ends{};    ///< 0: withdrawn
  std::uint32_t uses = 0, used = 0;
  void encode(bytes& out) const;
  static std::optional<invitation_row> decode(bytes_view raw);
};

/// The newest one that a node has told.
struct node_key_row {
  public_key key;
  void encode(bytes& out) const;
  static std::optional<node_key_row> decode(bytes_view raw);
};

/// See messages/envelope/voucher.hpp.
struct voucher_key {
  public_key by, key;
  void encode(key_bytes& out) const;
  static std::optional<voucher_key> decode(bytes_view raw);
};

/// The rest of it.
struct voucher_row {
  wall_ms ends{};
  signature proof;
  void encode(bytes& out) const;
  static std::optional<voucher_row> decode(bytes_view raw);
};

} // namespace signet::storage
