#pragma once
// Every table once: key → value, the bytes on disk, who writes it, in which transaction.
//
// All integers are big-endian, so that byte order is number order. "text" is UTF-8 to the end of the row unless a length
// stands before it. The 8-byte row check that storage/lmdb/ adds behind each value is not shown.
//
// Each table states its scope and what it holds (stored_table.hpp). Local tables are written by the replica's turn. Replicated
// ones are written by `applier::apply` alone, in the transaction of the entry that changed them, and are equal on every node at the
// same applied index. The row state/applied is not part of the state hash.
//
// Typed access: get<table::lanes>(txn, key), put<table::lanes>(txn, key, value), erase<table::lanes>(txn, key),
// scan<table::lanes>(txn, from, visit). The transaction is the first parameter: many effects go into one commit, and
// nobody here opens a transaction. A row that does not decode throws storage_failure (corrupt): the process must stop.
// Values are copied out unless their comment says that they point into the map.

#include "storage/tables/actor_tables.hpp"
#include "storage/tables/bot_rows.hpp"
#include "storage/tables/deletion_tables.hpp"
#include "storage/tables/file_tables.hpp"
#include "storage/tables/gateway_tables.hpp"
#include "storage/tables/operator_tables.hpp"
#include "storage/tables/pruning_tables.hpp"
#include "storage/tables/push_tables.hpp"
#include "storage/tables/retention_rows.hpp"
#include "storage/tables/invocation_tables.hpp"
#include "storage/tables/reader_tables.hpp"
#include "storage/tables/roster_rows.hpp"
#include "storage/tables/rows.hpp"
#include "storage/tables/seal_rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage {

// ---- the tables ------------------------------------------------------------------------------------------------------

namespace table {

/// Local. Named rows of this node: "format" (format_row), "hard-state", "snapshot" and whatever else the replica must
/// not forget. Written by the replica's turn; "format" when the directory is made.
struct meta {
  static constexpr stored_table ref{0, "meta", table_scope::local, table_data::metadata};
  using key = name_key;
  using value = raw_value;
};
/// Local. The event log: group ‖ index → record. Written by the replica's turn, in the transaction that makes the entry
/// durable; a conflicting uncommitted tail is erased there too. Below the applied index apply makes redacted records, and pruned records go.
struct log {
  static constexpr stored_table ref{1, "log", table_scope::local, table_data::user_content};
  using key = log_key;
  using value = log_record;
};
/// "applied" (applied_row): written with every entry, last. "cluster" (16 bytes): written once, by Founded. "level" (u32; none:
/// 1): written by LevelRaised. "clock" (index u64 ‖ time u64): the newest ClockSet that has set the time back.
/// "order NODE": see views/member_orders.hpp. "roster" (roster_rules_row): written by RosterChanged. "lives" (retention_row) and
/// "folding" (pruning_row): by Forgetting.
struct state {
  static constexpr stored_table ref{2, "state", table_scope::replicated, table_data::metadata};
  using key = name_key;
  using value = raw_value;
};
/// Permalink → newest version. Written by identityPublished, and by sessionOpened that carries an identity.
struct identities {
  static constexpr stored_table ref{3, "identities", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = identity_row;
};
/// Permalink ‖ version → the version as it was published. Erased only with its person. Written with `identities`.
struct identity_versions {
  static constexpr stored_table ref{4, "identity_versions", table_scope::replicated, table_data::user_content};
  using key = identity_version_key;
  using value = identity_version_row;
};
/// Public key → whose, for what, from when to when. Never erased: a key belongs to one identity for ever, keeps its
/// purpose, and does not come back once revoked. Written with `identities`.
struct keys {
  static constexpr stored_table ref{5, "keys", table_scope::replicated, table_data::metadata};
  using key = id_key<public_key>;
  using value = key_row;
};
/// Link of an identity version → where it stands. Written with `identities`.
struct links {
  static constexpr stored_table ref{6, "links", table_scope::replicated, table_data::metadata};
  using key = id_key<signet::link>;
  using value = link_row;
};
/// Runs of lanes: what one entry added to one lane is one row, keyed by its last n, so that "first key >= n" finds the
/// run of n and the last row of a lane is its tail. Written by batchAccepted and botCommitted. Also the outbox of a
/// person: the lanes of their sign keys.
struct lanes {
  static constexpr stored_table ref{7, "lanes", table_scope::replicated, table_data::metadata};
  using key = lane_run_key;
  using value = lane_run;
};
/// Runs of inboxes: what one entry added to one inbox is one row, keyed by its last position; the last row of an inbox
/// is its head. Dense: 1, 2, 3… Written with `lanes`.
struct inbox {
  static constexpr stored_table ref{8, "inbox", table_scope::replicated, table_data::metadata};
  using key = inbox_run_key;
  using value = inbox_run;
};
/// One row for each client id of an identity: a newer connection of the same client id takes over whatever its device.
/// Written by sessionOpened, sessionRenewed, sessionsClosed.
struct sessions {
  static constexpr stored_table ref{9, "sessions", table_scope::replicated, table_data::metadata};
  using key = session_row_key;
  using value = session_row;
};
/// Sessions by their end, for the janitor. Written with `sessions`.
struct session_ends {
  static constexpr stored_table ref{10, "session_ends", table_scope::replicated, table_data::metadata};
  using key = session_end_key;
  using value = empty_value;
};
/// Claimed nonces of connect tokens. Written by sessionOpened and sessionRenewed; dropped by later entries, a bounded
/// number each, when the token's life is over by entry time.
struct nonces {
  static constexpr stored_table ref{11, "nonces", table_scope::replicated, table_data::metadata};
  using key = nonce_key;
  using value = nonce_row;
};
/// Nonces by their end. Written with `nonces`.
struct nonce_ends {
  static constexpr stored_table ref{12, "nonce_ends", table_scope::replicated, table_data::metadata};
  using key = nonce_end_key;
  using value = empty_value;
};
/// Delivery cursors of devices. Written by cursorsAdvanced.
struct cursors {
  static constexpr stored_table ref{13, "cursors", table_scope::replicated, table_data::metadata};
  using key = cursor_key;
  using value = cursor_row;
};
/// What was tried: index ‖ ordinal → event. Written by securityEvents, and by entries whose refusal is an event itself
/// (key_collision, fork, gap, replayed_login, takeover, identity_created…).
struct security_events {
  static constexpr stored_table ref{14, "security_events", table_scope::replicated, table_data::user_content};
  using key = event_key;
  using value = event_row;
};
/// Kind of event → how often since the cluster was founded. Written with `security_events`.
struct event_counters {
  static constexpr stored_table ref{15, "event_counters", table_scope::replicated, table_data::metadata};
  using key = name_key;
  using value = counter_row;
};
/// Evidence of forks: where the refused message, under its author's signature, stands in the log. Written with the entry
/// that holds it; the same refused message again changes nothing.
struct forks {
  static constexpr stored_table ref{16, "forks", table_scope::replicated, table_data::metadata};
  using key = fork_key;
  using value = fork_row;
};
/// Bots deployed here. Written by botDeployed, botStarted, botCommitted, botOrdered.
struct bots {
  static constexpr stored_table ref{17, "bots", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = bot_row;
};
/// What a bot gave up, by number. Written by botCommitted; erased when a later turn handles it after all, by botOrdered, and when
/// there are too many.
struct dead_letters {
  static constexpr stored_table ref{18, "dead_letters", table_scope::replicated, table_data::user_content};
  using key = bot_number_key;
  using value = dead_letter_row;
};

/// Local. Node name → what this node has seen of that member, and must not forget: see storage/peer/member_memory.hpp.
/// Written lazily by the replica's turn, in a transaction that is made anyway.
struct members_seen {
  static constexpr stored_table ref{19, "members_seen", table_scope::local, table_data::metadata};
  using key = name_key;
  using value = member_seen_row;
};

/// Programs of bots: how much of each is there. Written by programStored.
struct programs {
  static constexpr stored_table ref{20, "programs", table_scope::replicated, table_data::metadata};
  using key = id_key<digest>;
  using value = program_row;
};
/// Program ‖ part → its bytes. Written with `programs`; both are erased by the botDeployed after which no release has the program.
struct program_parts {
  static constexpr stored_table ref{21, "program_parts", table_scope::replicated, table_data::metadata};
  using key = program_part_key;
  using value = raw_value;
};
/// Bot ‖ index of a botDeployed → what it deployed, and can be run again. Written by botDeployed, which erases old ones.
struct bot_releases {
  static constexpr stored_table ref{22, "bot_releases", table_scope::replicated, table_data::metadata};
  using key = bot_number_key;
  using value = release_row;
};
/// Bot ‖ user → where their conversation stands. Written by botCommitted and botOrdered.
struct conversations {
  static constexpr stored_table ref{23, "conversations", table_scope::replicated, table_data::user_content};
  using key = bot_user_key;
  using value = conversation_row;
};
/// Bot ‖ user → what the bot remembers of the user. Written by botCommitted.
struct bot_states {
  static constexpr stored_table ref{24, "bot_states", table_scope::replicated, table_data::user_content};
  using key = bot_user_key;
  using value = bot_state_row;
};
/// Messages that a bot has not dealt with, by conversation: runs of its inbox, keyed like them. Written with `inbox`;
/// erased when the turn for the last message of a run is committed.
struct bot_queue {
  static constexpr stored_table ref{25, "bot_queue", table_scope::replicated, table_data::metadata};
  using key = bot_queue_key;
  using value = bot_queue_row;
};
/// Timers of conversations by the time at which they are due → payload. Written by botCommitted.
struct bot_timers {
  static constexpr stored_table ref{26, "bot_timers", table_scope::replicated, table_data::user_content};
  using key = bot_timer_key;
  using value = raw_value;
};
/// Bot ‖ user ‖ name → when that timer is due. Written with `bot_timers`.
struct bot_timer_names {
  static constexpr stored_table ref{27, "bot_timer_names", table_scope::replicated, table_data::metadata};
  using key = bot_timer_name_key;
  using value = due_row;
};
/// Dead letters that the operator wants tried again. Written by botOrdered; erased when that turn is committed.
struct letter_retries {
  static constexpr stored_table ref{28, "letter_retries", table_scope::replicated, table_data::metadata};
  using key = bot_number_key;
  using value = empty_value;
};
/// What holds for a bot, beside what it does. A bot of an older log has no row, and nothing but defaults. Written by
/// botStarted, botDeployed, botOrdered.
struct bot_charters {
  static constexpr stored_table ref{29, "bot_charters", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = charter_row;
};
/// Dead letters at which no conversation stands, and which nobody tries again: the oldest go when there are too many. Written
/// with `dead_letters` and `letter_retries`.
struct resting_letters {
  static constexpr stored_table ref{30, "resting_letters", table_scope::replicated, table_data::metadata};
  using key = bot_number_key;
  using value = empty_value;
};
/// Bots that are told who comes and goes. Written by botStarted, botDeployed, botOrdered.
struct presence_watches {
  static constexpr stored_table ref{31, "presence_watches", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = presence_watch_row;
};
/// Bot ‖ user → that he has come or gone since the bot was told. Written with `sessions`, and by botCommitted, which erases it when
/// the bot knows everything.
struct presence_changes {
  static constexpr stored_table ref{32, "presence_changes", table_scope::replicated, table_data::metadata};
  using key = bot_user_key;
  using value = presence_row;
};

/// Batches of which not all was accepted, and what was: entry → leaves. What no row names was accepted whole. Written with the
/// entry, once a sealing key is named.
struct partly_accepted {
  static constexpr stored_table ref{33, "partly_accepted", table_scope::replicated, table_data::metadata};
  using key = index_key;
  using value = leaf_list;
};
/// The tree over the log: level ‖ number → root of a complete subtree, from level 8 up, as far as the newest tree head reaches.
/// Written by treeHeadSigned. What lies below is computed from the log.
struct log_nodes {
  static constexpr stored_table ref{34, "log_nodes", table_scope::replicated, table_data::metadata};
  using key = log_node_key;
  using value = log_node_row;
};
/// Size → tree head. Of old ones the last of each day stays. Written by treeHeadSigned.
struct tree_heads {
  static constexpr stored_table ref{35, "tree_heads", table_scope::replicated, table_data::metadata};
  using key = index_key;
  using value = tree_head_row;
};
/// Keys that sign tree heads, and whose they are. Never erased. Written by sealingKeyNamed.
struct sealing_keys {
  static constexpr stored_table ref{36, "sealing_keys", table_scope::replicated, table_data::metadata};
  using key = id_key<public_key>;
  using value = sealing_key_row;
};
/// Messages that a bot wants sealed, by the entry that asked. Written by botCommitted; erased when the turn that is told of the
/// seal is committed.
struct bot_seals {
  static constexpr stored_table ref{37, "bot_seals", table_scope::replicated, table_data::metadata};
  using key = bot_seal_key;
  using value = empty_value;
};

/// Identities that may, or once might, read status and metrics over MQTT. Never erased: the steps go on. Written by
/// watchGranted.
struct watchers {
  static constexpr stored_table ref{38, "watchers", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = watcher_row;
};
/// What was decided about a person, and what they store; no row: defaults. Written by rosterChanged, and with `inbox` and `cursors`.
struct people {
  static constexpr stored_table ref{39, "people", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = person_row;
};
/// By the hash of their word. Written by rosterChanged and sessionOpened.
struct invitations {
  static constexpr stored_table ref{40, "invitations", table_scope::replicated, table_data::metadata};
  using key = id_key<digest>;
  using value = invitation_row;
};
/// Node name → the key with which it signs logins. Written by nodeVouched.
struct node_keys {
  static constexpr stored_table ref{41, "node_keys", table_scope::replicated, table_data::metadata};
  using key = name_key;
  using value = node_key_row;
};
/// The newest one of each node for each other. Written by nodeVouched.
struct vouchers {
  static constexpr stored_table ref{42, "vouchers", table_scope::replicated, table_data::metadata};
  using key = voucher_key;
  using value = voucher_row;
};
/// People who were forgotten, and by which entry. This and the next four are written by Forgetting.
struct erased {
  static constexpr stored_table ref{43, "erased", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = index_row;
};
/// Messages with an end, written with them; and turns that were still needed when their life was over.
struct dues {
  static constexpr stored_table ref{44, "dues", table_scope::replicated, table_data::metadata};
  using key = due_key;
  using value = empty_value;
};
/// Inboxes that are gone up to a position, while their messages are not all redacted records yet.
struct clearing {
  static constexpr stored_table ref{45, "clearing", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = cursor_row;
};
/// Up to where they are.
struct cleared {
  static constexpr stored_table ref{46, "cleared", table_scope::replicated, table_data::metadata};
  using key = id_key<permalink>;
  using value = cursor_row;
};
/// The cursors as they stood one life of read messages ago.
struct aged_cursors {
  static constexpr stored_table ref{47, "aged_cursors", table_scope::replicated, table_data::metadata};
  using key = cursor_key;
  using value = cursor_row;
};
/// Bot ‖ user → the entry that holds what the bot remembers. Written with `bot_states`, from level 2 on.
struct memory_sources {
  static constexpr stored_table ref{48, "memory_sources", table_scope::replicated, table_data::metadata};
  using key = bot_user_key;
  using value = index_row;
};

/// Every table, by slot.
using every = table_list<
  meta, log, state, identities, identity_versions, keys, links, lanes, inbox, sessions, session_ends, nonces,
  nonce_ends, cursors, security_events, event_counters, forks, bots, dead_letters, members_seen, programs,
  program_parts, bot_releases, conversations, bot_states, bot_queue, bot_timers, bot_timer_names, letter_retries,
  bot_charters, resting_letters, presence_watches, presence_changes, partly_accepted, log_nodes, tree_heads,
  sealing_keys, bot_seals, watchers, people, invitations, node_keys, vouchers, erased, dues, clearing, cleared,
  aged_cursors, memory_sources, pruned, revisits, old_cursors, lane_edges, inbox_edges, earlier, pending_deletions, actors, mail,
  mailboxes, actor_rows, rows_about, bot_settings, holders, readers, reader_changes, files, objects, carriers, attachments,
  copies, originals, tombstones, released, invocations, begun_turns, accounts, mentions, purges, file_objects,
  file_keys, invocation_states, invocation_order, push_subscriptions, terms_of_letters, letter_counts,
  pending_erasures, failed_invocations, gateway_leases, gateway_rows, bot_grants, actor_edits, subjects,
  rolled_back_releases>;

} // namespace table

/// All of them, by slot: what environment::open is called with.
std::span<const table_ref> all_tables();
/// Whether the rows are a function of the log: part of the state hash, and recomputed by verify.
bool is_replicated(table_ref where);

// ---- typed access ----------------------------------------------------------------------------------------------------

namespace detail {
[[noreturn]] void throw_undecodable(table_ref where, bytes_view key);
/// This thread's buffer for one value; valid until the next call on the same thread.
bytes& value_buffer();
} // namespace detail

template <class Key>
key_bytes encode_key(const Key& key) {
  key_bytes out;
  key.encode(out);
  return out;
}

template <class Table>
typename Table::key decode_key(const row& found) {
  auto key = Table::key::decode(found.key);
  if (!key)
    detail::throw_undecodable(Table::ref, found.key);
  return std::move(*key);
}
template <class Table>
typename Table::value decode_value(const row& found) {
  auto value = Table::value::decode(found.value);
  if (!value)
    detail::throw_undecodable(Table::ref, found.key);
  return std::move(*value);
}

template <class Table>
std::optional<typename Table::value> get(const read_txn& txn, const typename Table::key& key) {
  auto encoded = encode_key(key);
  auto found = txn.get(Table::ref, encoded);
  if (!found)
    return std::nullopt;
  return decode_value<Table>(row{encoded, *found});
}
template <class Table>
void put(write_txn& txn, const typename Table::key& key, const typename Table::value& value) {
  static_assert(Table::ref.slot < table::every::size, "add the table to table::every");
  auto& buffer = detail::value_buffer();
  value.encode(buffer);
  txn.put(Table::ref, encode_key(key), buffer);
}
/// Of `meta` or `state`, whose rows each have a shape of their own. No row: defaults.
template <class Table, class Row>
Row read_named(const read_txn& txn, std::string_view name) {
  const auto found = txn.get(Table::ref, as_bytes(name));
  const auto read = found ? Row::decode(*found) : Row{};
  if (!read)
    detail::throw_undecodable(Table::ref, as_bytes(name));
  return *read;
}

template <class Table>
void put_named(write_txn& txn, std::string_view name, const auto& what) {
  bytes raw;
  what.encode(raw);
  txn.put(Table::ref, as_bytes(name), raw);
}

/// Whether there was such a row.
template <class Table>
bool erase(write_txn& txn, const typename Table::key& key) {
  return txn.erase(Table::ref, encode_key(key));
}
/// Rows in key order from `from` on, as visit(key, value), until it returns false. `visit` must not write.
template <class Table, class Visit>
void scan(const read_txn& txn, bytes_view from, Visit&& visit) {
  txn.scan(Table::ref, from, [&](const row& found) {
    return visit(decode_key<Table>(found), decode_value<Table>(found));
  });
}

} // namespace signet::storage
