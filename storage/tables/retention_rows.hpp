#pragma once
// Keys and values of what lets contents go. The order of a struct's fields is its format (row_codec.hpp).
#include "messages/entries/retention_command.hpp"
#include "storage/tables/row_parts.hpp"

namespace signet::storage {

/// The walk over the log for people who were erased. One pass serves all who were erased before it began.
struct purge {
  log_index wanted{};    ///< the newest erasure
  log_index done{};      ///< erasures up to here are carried out
  log_index at{}, end{}; ///< of the pass that is under way
};

enum class due_kind : std::uint8_t { expiry, turns, handled, copies };

/// The rules, and up to which record the walk of each has come.
struct retention_row {
  retention_ttls rules;
  log_index read{}, unread{}, events{}, turns{};
  purge people;
  log_index newest{}; ///< entry of the kind Forgetting: older records may have changed with it
  void encode(bytes& out) const;
  static std::optional<retention_row> decode(bytes_view raw);
};

/// A record to be looked at then.
struct due_key {
  wall_ms time{};
  log_index index{};
  due_kind what{};
  void encode(key_bytes& out) const;
  static std::optional<due_key> decode(bytes_view raw);
};

/// An entry of the log.
struct index_row {
  log_index index{};
  void encode(bytes& out) const;
  static std::optional<index_row> decode(bytes_view raw);
};

} // namespace signet::storage
