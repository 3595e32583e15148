#pragma once
// The table of log entry kinds. Everything that depends on the kind of an entry is generated from it, so a new kind
// cannot miss feature levels, erasure, pruning or `signet log`. docs/extending.md shows how to add one.

#include "messages/entries/deletions.hpp"
#include "messages/entries/entries.hpp"
#include "messages/entries/file_bucket_change.hpp"
#include "messages/entries/gateway_update.hpp"

namespace signet {

/// What an entry holds that erasure and retention must be able to delete.
enum class personal_data : std::uint8_t {
  none,       ///< only ids, numbers, keys and decisions of operators; the entry is never rewritten
  messages,   ///< a batch
  turns,      ///< turns of a bot with their mail, rows and batch
  profile,    ///< the profile in an identity version
  addresses,  ///< the network addresses in security events
  row_secret, ///< a secret that is deleted with its row: the key of a file in the bucket, or a push subscription
  row_values, ///< the encrypted values of a gateway, each of which is deleted with its row
};

/// Entries of low priority are refused earlier when the disk fills. The node works without them.
enum class write_priority : std::uint8_t { normal, low };

// The contents of the kinds that have no struct in entries.hpp. Views are valid as long as the bytes of the entry.
struct founded_content {
  cluster_id cluster;
};
struct identity_content {
  bytes_view published;
};
struct opened_content {
  signet::session_key key;
  wall_ms expires{};
  token_claim token;
  bytes_view identity;
  digest invitation{};
};
struct batch_content {
  bytes_view batch;
  gateway_fence fence{};
};
struct program_content {
  digest program;
  std::uint64_t size_bytes = 0;
  std::uint32_t part = 0;
  bytes_view data;
};
struct started_content {
  permalink bot;
  std::uint16_t rules = 0;
};
struct level_content {
  std::uint32_t level = 0;
};
struct clock_content {};
struct account_content {
  permalink who;
  public_key device;
  digest file;
  std::uint64_t revision = 0, replaces = 0;
  std::uint32_t identity_version = 0;
};
bytes account_saved_entry(const account_content& what);
struct gateway_change {
  public_key key;
  bool is_authorized = false;
};
bytes gateway_changed_entry(const gateway_change& what);
struct push_change {
  static constexpr std::size_t secret_bytes_max = 4'096;
  permalink who;
  public_key device;
  bool is_subscribed = false;
  bytes secret{};
  log_index only_if{};
};
bytes push_changed_entry(const push_change& what);
struct committed_content {
  permalink bot;
  std::uint64_t epoch = 0;
  std::vector<bot_turn> turns;
  bytes_view batch;
  bool is_of_operator() const { return epoch == 0 && turns.front().cause.timer.is<timers::operator_order>(); }
};

// One row for each member of the union LogEntry, in the order of the schema. The columns are:
//   kind       the enumerator of entry_kind, and the name in JSON
//   Member     the member of the union
//   Content    the struct that holds a parsed entry; no two kinds share one
//   level      the cluster feature level from which the kind may be written
//   priority   a write_priority
//   personal   a personal_data, which selects how the entry is redacted and what the erasure of a person deletes
//   prune      decides whether an old record may be pruned (storage/retention/need.hpp)
//   read       parses and validates the member (entry_reader.cpp)
//   apply      changes the replicated state (storage/views/entry_rules.hpp)
//   describe   adds the fields that `signet log` shows (storage/views/entry_rules.hpp)
// clang-format off
#define SIGNET_ENTRY_KINDS(X)                                                                                          \
  X(founded, Founded, founded_content, 1, normal, none, never_prune,                                                   \
    read_founded, apply_founded, describe_founded)                                                                     \
  X(identity_published, IdentityPublished, identity_content, 1, normal, profile, prune_unless_published,               \
    read_identity_published, apply_identity_published, describe_identity_published)                                    \
  X(session_opened, SessionOpened, opened_content, 1, low, profile, prune_unless_published,                            \
    read_session_opened, apply_session_opened, describe_session_opened)                                                \
  X(session_renewed, SessionRenewed, session_renewal, 1, low, none, always_prune,                                      \
    read_session_renewed, apply_session_renewed, describe_session_renewed)                                             \
  X(sessions_closed, SessionsClosed, std::vector<session_closing>, 1, low, none, always_prune,                         \
    read_sessions_closed, apply_sessions_closed, describe_sessions_closed)                                             \
  X(batch_accepted, BatchAccepted, batch_content, 1, normal, messages, prune_when_redacted,                            \
    read_batch_accepted, apply_batch_accepted, describe_batch_accepted)                                                \
  X(cursors_advanced, CursorsAdvanced, std::vector<cursor_moved>, 1, low, none, always_prune,                          \
    read_cursors_advanced, apply_cursors_advanced, describe_cursors_advanced)                                          \
  X(security_events, SecurityEvents, std::vector<security_event>, 1, low, addresses, always_prune,                     \
    read_security_events, apply_security_events, describe_security_events)                                             \
  X(bot_deployed, BotDeployed, bot_deployment, 1, normal, none, never_prune,                                           \
    read_bot_deployed, apply_bot_deployed, describe_bot_deployed)                                                      \
  X(bot_committed, BotCommitted, committed_content, 1, normal, turns, prune_when_redacted,                             \
    read_bot_committed, apply_bot_committed, describe_bot_committed)                                                   \
  X(bot_ordered, BotOrdered, bot_order_given, 1, normal, none, never_prune,                                            \
    read_bot_ordered, apply_bot_ordered, describe_bot_ordered)                                                         \
  X(bot_started, BotStarted, started_content, 1, normal, none, never_prune,                                            \
    read_bot_started, apply_bot_started, describe_bot_started)                                                         \
  X(inbox_taken, InboxTaken, inbox_taking, 1, low, none, always_prune,                                                 \
    read_inbox_taken, apply_inbox_taken, describe_inbox_taken)                                                         \
  X(program_stored, ProgramStored, program_content, 1, normal, none, prune_unused_program,                             \
    read_program_stored, apply_program_stored, describe_program_stored)                                                \
  X(sealing_key_named, SealingKeyNamed, sealing_key_claim, 1, normal, none, never_prune,                               \
    read_sealing_key_named, apply_sealing_key_named, describe_sealing_key_named)                                       \
  X(tree_head_signed, TreeHeadSigned, tree_head, 1, normal, none, always_prune,                                        \
    read_tree_head_signed, apply_tree_head_signed, describe_tree_head_signed)                                          \
  X(watch_granted, WatchGranted, watch_grant, 1, normal, none, never_prune,                                            \
    read_watch_granted, apply_watch_granted, describe_watch_granted)                                                   \
  X(level_raised, LevelRaised, level_content, 1, normal, none, never_prune,                                            \
    read_level_raised, apply_level_raised, describe_level_raised)                                                      \
  X(clock_set, ClockSet, clock_content, 2, normal, none, never_prune,                                                  \
    read_clock_set, apply_clock_set, describe_clock_set)                                                               \
  X(member_ordered, MemberOrdered, member_ordered, 2, normal, none, never_prune,                                       \
    read_member_ordered, apply_member_ordered, describe_member_ordered)                                                \
  X(roster_changed, RosterChanged, roster_change, 2, normal, none, never_prune,                                        \
    read_roster_changed, apply_roster_changed, describe_roster_changed)                                                \
  X(node_vouched, NodeVouched, node_vouched, 2, normal, none, always_prune,                                            \
    read_node_vouched, apply_node_vouched, describe_node_vouched)                                                      \
  X(forgetting, Forgetting, retention_command, 2, normal, none, prune_retention_entry,                                 \
    read_retention_command, apply_retention_command, describe_retention_command)                                       \
  X(reader_named, ReaderNamed, reader_record, 2, normal, none, always_prune,                                           \
    read_reader_named, apply_reader_named, describe_reader_named)                                                      \
  X(file_changed, FileChanged, file_change, 2, normal, none, always_prune,                                             \
    read_file_changed, apply_file_changed, describe_file_changed)                                                      \
  X(copies_found, CopiesFound, found_copies, 3, normal, none, always_prune,                                            \
    read_copies_found, apply_copies_found, describe_copies_found)                                                      \
  X(erasures_restored, ErasuresRestored, std::vector<erasure>, 3, normal, none, prune_after_backups,                   \
    read_erasures_restored, apply_erasures_restored, describe_erasures_restored)                                       \
  X(account_saved, AccountSaved, account_content, 3, normal, none, always_prune,                                       \
    read_account_saved, apply_account_saved, describe_account_saved)                                                   \
  X(file_bucket_changed, FileBucketChanged, file_bucket_change, 3, normal, row_secret, prune_without_file_key,         \
    read_file_bucket_changed, apply_file_bucket_changed, describe_file_bucket_changed)                                 \
  X(gateway_changed, GatewayChanged, gateway_change, 4, normal, none, never_prune,                                     \
    read_gateway_changed, apply_gateway_changed, describe_gateway_changed)                                             \
  X(push_changed, PushChanged, push_change, 4, normal, row_secret, prune_ended_subscription,                           \
    read_push_changed, apply_push_changed, describe_push_changed)                                                      \
  X(gateway_updated, GatewayUpdated, gateway_update, 5, normal, row_values, prune_without_gateway_rows,                \
    read_gateway_updated, apply_gateway_updated, describe_gateway_updated)                                             \
  X(sessions_opened, SessionsOpened, std::vector<opened_content>, 5, low, none, always_prune,                          \
    read_sessions_opened, apply_sessions_opened, describe_sessions_opened)                                             \
  /* Add new kinds above this line. */
// clang-format on

enum class entry_kind : std::uint8_t {
#define SIGNET_ROW(kind, ...) kind,
  SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
      unreadable = static_cast<std::uint8_t>(unreadable_entry),
};

/// The columns of the table that are plain values.
struct entry_properties {
  std::string_view name;
  std::uint32_t level;
  write_priority priority;
  personal_data personal;
};

inline constexpr entry_properties known_entry_kinds[] = {
#define SIGNET_ROW(kind, Member, Content, level, priority, personal, prune, read, apply, describe)                     \
  {#kind, level, write_priority::priority, personal_data::personal},
    SIGNET_ENTRY_KINDS(SIGNET_ROW)
#undef SIGNET_ROW
};

/// False for `unreadable` and for the kinds of newer releases.
constexpr bool is_known_kind(std::size_t number) { return number < std::size(known_entry_kinds); }

constexpr entry_properties properties_of(entry_kind kind) {
  const auto number = static_cast<std::size_t>(kind);
  return is_known_kind(number)
             ? known_entry_kinds[number]
             : entry_properties{"unreadable", level_newest, write_priority::normal, personal_data::none};
}

constexpr std::string_view name(entry_kind kind) { return properties_of(kind).name; }
/// The cluster feature level from which entries of this kind may be written.
constexpr std::uint32_t level_of(entry_kind kind) { return properties_of(kind).level; }

} // namespace signet
