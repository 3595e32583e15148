#pragma once
// Invocations that span several turns or attempts, from feature level 3 on. The order of a struct's fields is its
// format (row_codec.hpp).

#include "messages/entries/letter_terms.hpp"
#include "storage/tables/bot_rows.hpp"
#include "storage/tables/retention_rows.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

/// In place of a letter, for a dialogue that waits behind the suspended invocation.
inline constexpr std::uint64_t place_of_parked_dialogue = UINT64_MAX;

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
  bool retried = false;    ///< it has been a dead letter, and its caller has had a refusal or has moved on
  // From feature level 5 on. They are stored as bits of one more byte, unless all are false.
  bool is_shielded = false;               ///< see turn_marks::shields
  bool has_deferred_cancellation = false; ///< which ends its next wait that is not shielded
  bool is_cancelled_by_erasure = false;   ///< a pending erasure has cancelled it, and does not do so again
  bool has_parked_dialogue = false;       ///< see open_work::parked
  bool was_parked = false;                ///< since its last turn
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

/// From feature level 4 on.
struct invocation_phase {
  invocation_state state = invocation_state::none;
  wall_ms since{};
  std::uint64_t id = 0; ///< the number of the invocation's first turn
  wall_ms started{};
  trace_context trace{}; ///< of its first span
  bool is_open() const { return state != invocation_state::none; }
  bool operator==(const invocation_phase&) const = default;
};
/// While a dialogue waits for its person, `turn` may belong to another invocation than `wait`.
struct invocation_status {
  invocation_phase turn{}; ///< that has acted or failed, or is a dead letter
  invocation_phase wait{};
  log_index failed_at{};    ///< the record of the last failed attempt of `turn`
  std::uint64_t killed = 0; ///< the invocation that an operator has killed
  /// From feature level 5 on, if it has only a wait. It is then stored as the byte 0xff and that phase.
  bool is_short = false;
  const invocation_phase& current() const { return turn.is_open() ? turn : wait; }
  bool operator==(const invocation_status&) const = default;
  void encode(bytes& out) const;
  static std::optional<invocation_status> decode(bytes_view raw);
};
struct invocation_order_key {
  permalink bot;
  std::string kind; ///< "user" for a conversation
  invocation_state state{};
  wall_ms since{};
  permalink user{};
  std::uint64_t letter = 0;
  void encode(key_bytes& out) const;
  static std::optional<invocation_order_key> decode(bytes_view raw);
};

struct letter_terms_row {
  letter_terms terms;
  retry_mode mode = retry_mode::plain; ///< of the retry that has been ordered
  bool operator==(const letter_terms_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<letter_terms_row> decode(bytes_view raw);
};
struct letter_count_row {
  std::uint64_t letters = 0;
  bool operator==(const letter_count_row&) const = default;
  void encode(bytes& out) const;
  static std::optional<letter_count_row> decode(bytes_view raw);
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
/// What each actor with unfinished work is doing, and each dead letter. Written by the same entries as `invocations`.
struct invocation_states {
  static constexpr stored_table ref{80, "invocation_states", table_scope::replicated, table_data::metadata};
  using key = invocation_key;
  using value = invocation_status;
};
/// The same rows by kind, state and time.
struct invocation_order {
  static constexpr stored_table ref{81, "invocation_order", table_scope::replicated, table_data::metadata};
  using key = invocation_order_key;
  using value = empty_value;
};
/// Of the dead letters from feature level 5 on. Written with `dead_letters`.
struct terms_of_letters {
  static constexpr stored_table ref{83, "terms_of_letters", table_scope::replicated, table_data::metadata};
  using key = bot_number_key;
  using value = letter_terms_row;
};
/// Bot ‖ sender → how many of those it has.
struct letter_counts {
  static constexpr stored_table ref{84, "letter_counts", table_scope::replicated, table_data::metadata};
  using key = bot_user_key;
  using value = letter_count_row;
};
/// Person → when their erasure deletes at the latest. Until then, their invocations can compensate.
struct pending_erasures {
  static constexpr stored_table ref{85, "pending_erasures", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = due_row;
};
/// Bot ‖ serial number → the record with the turn in which an invocation has failed. Only the newest rows are kept.
/// They name no person, so erasure and retention apply through the log. Written by botCommitted.
struct failed_invocations {
  static constexpr stored_table ref{86, "failed_invocations", table_scope::replicated, table_data::metadata};
  using key = bot_number_key;
  using value = index_row;
};

} // namespace table
} // namespace signet::storage
