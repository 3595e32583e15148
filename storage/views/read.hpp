#pragma once
// READ: questions to the views, for everybody who does not write. Every function takes the transaction first; a
// write_txn will do. Nothing here keeps state. All throw storage_failure for a row that is not what was written.

#include "messages/security_events.hpp"
#include "storage/tables/tables.hpp"
#include "messages/entries/entry_reader.hpp"
#include "storage/views/applied.hpp"
#include "storage/views/lane_judge.hpp"

namespace signet::storage {

// ---- the cluster -----------------------------------------------------------------------------------------------------

/// Nothing before Founded is applied.
std::optional<cluster_id> find_cluster(const read_txn& txn);

// ---- identities ------------------------------------------------------------------------------------------------------

std::optional<identity_row> find_identity(const read_txn& txn, const permalink& who);
/// Also of a revoked key: key_row.stands().
std::optional<key_row> find_key(const read_txn& txn, const public_key& key);
/// Which identity and version a link names.
std::optional<link_row> find_version(const read_txn& txn, const link& version);
/// Whether `key` may speak for `who` now: ok, unknown_identity (nobody's key, or another's), wrong_key_purpose, revoked_key.
ec judge_key(const read_txn& txn, const permalink& who, const public_key& key, key_purpose purpose);

/// The chain as it was published, oldest first; empty: unknown. An answer must fit a packet, so at most `size_bytes_max`:
/// then the newest versions are missing and `complete` is false.
struct identity_chain {
  std::vector<bytes> versions;
  log_index index{};  ///< of the newest version of the identity
  bool complete = true;
};
identity_chain read_identity_chain(const read_txn& txn, const permalink& who, std::size_t size_bytes_max = 1 << 20);

// ---- lanes -----------------------------------------------------------------------------------------------------------

/// n = 0, a zero link and index 0: nothing yet.
struct lane_state {
  lane_number n{};
  signet::link link;
  log_index index{};  ///< of the entry that holds message n
  bool operator==(const lane_state&) const = default;
};
lane_state read_lane(const read_txn& txn, const lane_id& lane);
/// The message that stands at n; nothing: n is 0 or beyond the tail. Reads the log unless n ends its run.
std::optional<standing_message> find_message(const read_txn& txn, const lane_id& lane, lane_number n);
/// The link of message n; zero if there is none, or it is pruned and not the last of its lane.
link find_link(const read_txn& txn, const lane_id& lane, lane_number n);

// ---- inboxes ---------------------------------------------------------------------------------------------------------

/// Position of the newest message; 0: empty.
inbox_position read_inbox_head(const read_txn& txn, const permalink& who);

/// Messages of one entry at consecutive positions.
struct inbox_slice {
  inbox_position first{};
  log_index index{};
  std::vector<std::uint32_t> leaves;  ///< leaf i stands at first + i
  /// Then only the number of leaves means anything.
  bool is_pruned() const { return value(index) == 0; }
};
/// From position `from` (1 or more) on, dense, oldest first: at least one message if there is one, then as long as there
/// are at most `messages_max` messages and about `size_bytes_max` bytes of bodies (a slice counts in proportion).
std::vector<inbox_slice> read_inbox(const read_txn& txn, const permalink& who, inbox_position from,
                                    std::size_t messages_max, std::size_t size_bytes_max);

/// Everything up to here is acknowledged by this device; 0: nothing yet.
inbox_position read_cursor(const read_txn& txn, const permalink& who, const public_key& device);

// ---- sessions --------------------------------------------------------------------------------------------------------

struct session_found {
  std::string client_id;
  session_row row;
};
std::optional<session_row> find_session(const read_txn& txn, const permalink& who, std::string_view client_id);
/// In order of client id; at most sessions_per_identity_max.
std::vector<session_found> read_sessions(const read_txn& txn, const permalink& who);

/// What the janitor proposes to close: sessions with expires <= `now`, oldest end first, at most `max`.
std::vector<session_closing> read_ended_sessions(const read_txn& txn, wall_ms now, std::size_t max);

// ---- security events -------------------------------------------------------------------------------------------------

struct event_found {
  event_key key;
  event_row event;
};
/// Events of entries from `from` on, at most `max`.
std::vector<event_found> read_events(const read_txn& txn, log_index from, std::size_t max);
struct event_count {
  std::string kind;
  counter_row counter;
};
/// The newest one of this kind; nothing: there was none.
std::optional<event_found> find_newest_event(const read_txn& txn, security_kind kind);
/// All kinds ever seen, in order of name.
std::vector<event_count> read_event_counts(const read_txn& txn);

// ---- bots ------------------------------------------------------------------------------------------------------------

struct bot_found {
  permalink bot;
  bot_row row;
};
std::optional<bot_row> find_bot(const read_txn& txn, const permalink& bot);
std::vector<bot_found> read_bots(const read_txn& txn);
/// Nothing but defaults: an older log, or no such bot.
charter_row read_charter(const read_txn& txn, const permalink& bot);
std::optional<permalink> find_bot_named(const read_txn& txn, std::string_view name);
/// Index 0: the one that runs.
std::optional<release_row> find_release(const read_txn& txn, const permalink& bot, log_index index = {});
struct release_found {
  log_index index{};
  release_row row;
};
/// Oldest first.
std::vector<release_found> read_releases(const read_txn& txn, const permalink& bot);
/// All of its bytes; nothing: not all of them are here.
std::optional<bytes> read_program(const read_txn& txn, const digest& program);

/// Nothing but defaults: this user and this bot have not spoken.
conversation_row read_conversation(const read_txn& txn, const permalink& bot, const permalink& user);
std::optional<bot_memory> find_bot_memory(const read_txn& txn, const permalink& bot, const permalink& user);

/// Users behind `after` with messages that the bot has not dealt with, in order of permalink, at most `max`. Costs as much as
/// it finds.
std::vector<permalink> read_users_waiting(const read_txn& txn, const permalink& bot, const permalink& after, std::size_t max);
/// A message in a bot's queue: where it is, to be read with load_batch.
struct queued_message {
  inbox_position position{};
  log_index index{};
  std::uint32_t leaf = 0;
};
/// Of one user, behind `after`, oldest first.
std::vector<queued_message> read_bot_queue(const read_txn& txn, const permalink& bot, const permalink& user, inbox_position after,
                                           std::size_t max);

/// What the bot has not been told of this user; nothing: it knows everything, or does not want to.
std::optional<presence_row> find_presence(const read_txn& txn, const permalink& bot, const permalink& user);
/// Users behind `after` of whom it has not been told everything, in order of permalink, at most `max`.
std::vector<permalink> read_users_moved(const read_txn& txn, const permalink& bot, const permalink& after, std::size_t max);

struct timer_found {
  bot_timer_key key;
  std::size_t payload_bytes = 0;
};
/// From `from` on (none: the first), in order of time, those due at or before `until`, at most `max`.
std::vector<timer_found> read_due_timers(const read_txn& txn, const permalink& bot, const std::optional<bot_timer_key>& from,
                                         wall_ms until, std::size_t max);
/// When the next one behind `after` is due.
std::optional<wall_ms> find_next_due(const read_txn& txn, const permalink& bot, wall_ms after);

struct dead_letter_found {
  std::uint64_t number = 0;
  dead_letter_row row;
};
/// Oldest first, from `from` on, at most `max`.
std::vector<dead_letter_found> read_dead_letters(const read_txn& txn, const permalink& bot, std::uint64_t from, std::size_t max);
std::optional<dead_letter_row> find_dead_letter(const read_txn& txn, const permalink& bot, std::uint64_t number);
/// Those that the operator wants tried again, at most `max`.
std::vector<dead_letter_found> read_letter_retries(const read_txn& txn, const permalink& bot, std::size_t max, std::uint64_t first = 0);

// ---- watchers --------------------------------------------------------------------------------------------------------

/// Nothing: there was never a word about them.
std::optional<watcher_row> find_watcher(const read_txn& txn, const permalink& who);
struct watcher_found {
  permalink who;
  watcher_row row;
};
/// In order of permalink; also those whose grant has ended.
std::vector<watcher_found> read_watchers(const read_txn& txn);

// ---- status ----------------------------------------------------------------------------------------------------------

/// Rows of every table, in the order of all_tables(). Cheap: LMDB counts them.
struct table_count {
  std::string_view name;
  std::uint64_t rows = 0;
};
std::vector<table_count> count_rows(const read_txn& txn);

/// The batch at an index that a view refers to. Throws storage_failure (corrupt) if there is none.
loaded_batch load_batch(const read_txn& txn, log_index index);
using signet::load_batch;

} // namespace signet::storage
