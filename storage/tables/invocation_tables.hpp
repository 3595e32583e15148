#pragma once
// Invocations that span several turns or attempts, from feature level 3 on. The order of a struct's fields is its
// format (row_codec.hpp).

#include "storage/tables/bot_rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

struct invocation_key {
  permalink bot, user;
  std::uint64_t letter = 0; ///< 0: the invocation is suspended; otherwise it has ended in this dead letter
  void encode(key_bytes& out) const;
  static std::optional<invocation_key> decode(bytes_view raw);
};
struct invocation_row {
  std::uint64_t id = 0;    ///< number of its first turn
  log_index release{};     ///< that has run its newest step, or to which it was moved
  std::uint32_t steps = 0; ///< in its journal; 0: there is none, or the program keeps it in its state
  bool pinned = false;     ///< it has called an actor or acted outside of Signet, and so continues on `release`
  bool calls = false;      ///< it waits for an actor, not for a person
  bool moved = false;      ///< `release` has not run its newest step
  bool retried = false;    ///< it has been a dead letter, so its caller has had a refusal
  bool operator==(const invocation_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<invocation_row> decode(bytes_view raw);
};
struct begun_row {
  std::uint64_t turn = 0;
  log_index release{};
  bool moved = false;
  bool operator==(const begun_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<begun_row> decode(bytes_view raw);
};

namespace table {

/// Suspended invocations, and those of dead letters. Written by botCommitted, botOrdered and levelRaised.
struct invocations {
  static constexpr stored_table ref{73, "invocations", table_scope::replicated, table_data::metadata};
  using key = invocation_key;
  using value = invocation_row;
};
/// Turns that may have acted outside of Signet and have not ended. The cause is in the row of the conversation.
struct begun_turns {
  static constexpr stored_table ref{74, "begun_turns", table_scope::replicated, table_data::metadata};
  using key = bot_user_key;
  using value = begun_row;
};

} // namespace table
} // namespace signet::storage
