#pragma once
// Entries of the event log as their proposers build them: one function a kind, serialised LogEntry out. timeMs stays 0;
// the replica sets it when it appends (set_entry_time).

#include "messages/entries/actor_parts.hpp"
#include "messages/entries/gateway_update.hpp"
#include "messages/entries/turn_span.hpp"
#include "messages/envelope/file_tree.hpp"
#include "messages/envelope/reader.hpp"
#include "messages/envelope/voucher.hpp"
#include "messages/events.hpp"
#include "messages/entries/retention_command.hpp"
#include "messages/entries/invocation.hpp"
#include "messages/entries/letter_terms.hpp"
#include "messages/entries/member_order.hpp"
#include "messages/entries/roster.hpp"

#include <optional>
#include <span>
#include <vector>

namespace signet {

struct sealing_key_claim;  // messages/envelope/seal.hpp
struct tree_head;

struct session_key {
  permalink identity;
  public_key device;
  std::string client_id;
  auto operator<=>(const session_key&) const = default;
};
/// What a connect token adds to an opening or a renewal; without one all of it is empty.
struct token_claim {
  token_nonce nonce;      ///< zero: nothing to claim (reusable token)
  wall_ms issued{};       ///< 0: no token
  wall_ms ends{};
};
struct session_opening {
  session_key key;
  wall_ms expires{};      ///< absolute end of the proof
  token_claim token;
  bytes identity;         ///< first-time client: serialised IdentityVersion; else empty
  digest invitation{};    ///< beside it: see invitation_hash
};
struct session_renewal {
  session_key key;
  std::uint64_t epoch = 0;
  wall_ms expires{};
  token_claim token;
};
struct session_closing {
  session_key key;
  std::uint64_t epoch = 0;
  std::string reason;
};
struct inbox_taking {
  session_key key;
  std::uint64_t epoch = 0;
};
struct security_event {
  security_event_seen what;
  std::uint32_t count = 1;
};

// ---- bots ------------------------------------------------------------------------------------------------------------

inline constexpr std::size_t program_part_bytes = 524'288;
constexpr std::uint32_t program_parts_of(std::uint64_t size_bytes) {
  return static_cast<std::uint32_t>((size_bytes + program_part_bytes - 1) / program_part_bytes);
}
inline constexpr std::uint64_t program_bytes_max = 67'108'864;
inline constexpr std::size_t bot_name_bytes_max = 64;
inline constexpr std::size_t bot_manifest_bytes_max = 4'096;
inline constexpr std::size_t bot_state_bytes_max = 65'536;
inline constexpr std::size_t bot_timer_name_bytes_max = 64;
inline constexpr std::size_t bot_timer_payload_bytes_max = 4'096;
inline constexpr std::size_t bot_error_bytes_max = 512;
inline constexpr std::size_t bot_trace_bytes_max = 4'096;
inline constexpr std::size_t bot_outside_bytes_max = 65'536;  ///< names and answers of one turn
inline constexpr std::size_t bot_turns_max = 1'024;           ///< in one entry
/// The newest rules by which apply judges bots; see storage/views/bots.hpp.
inline constexpr std::uint16_t bot_rules_newest = 1;

/// A part of a program; `program` is the hash, label "program", over the whole of it.
struct program_part {
  digest program;
  std::uint64_t size_bytes = 0;  ///< of the whole program
  std::uint32_t part = 0;
  bytes data;                    ///< program_part_bytes, fewer only in the last part
};

struct bot_deployment {
  permalink bot;
  std::string name;
  bytes identity;          ///< serialised IdentityVersion
  digest program;          ///< zero: built into the node
  std::string manifest;    ///< JSON
  public_key signer;       ///< a sign key of the owner; zero: built in, and of an older log
  signet::signature signature;
  std::uint64_t step = 0;  ///< 1, 2, 3… through the deployments and rollbacks of a bot; 0: its request has named none
};
/// What `signature` is over, under label "deployment".
bytes deployment_content(const cluster_id& cluster, const bot_deployment& what);
/// The same for running an earlier release again.
bytes rollback_content(const cluster_id& cluster, std::string_view bot_name, std::uint64_t step, log_index release);

/// A message that a bot wanted sealed.
struct sealed_place {
  log_index asked{};       ///< entry with the turn that wanted it
  log_index index{};       ///< entry with the message
  std::uint32_t leaf = 0;  ///< which of its batch
  auto operator<=>(const sealed_place&) const = default;
};
/// Why a turn is run.
struct bot_cause {
  enum class kind : std::uint8_t { message, timer, online, offline, sealed, mail };
  kind what = kind::message;
  inbox_position position{};  ///< message
  timer_name timer;           ///< timer
  wall_ms due{};              ///< timer
  std::uint64_t letter = 0;   ///< the dead letter that is tried again; 0: none
  std::uint64_t change = 0;   ///< online, offline: which one; the numbers rise
  sealed_place seal;          ///< sealed
  mail_place mail{};          ///< mail
  bool operator==(const bot_cause&) const = default;
};
/// Sets a timer of the conversation; due = 0: takes it away.
struct bot_timer {
  timer_name name;
  wall_ms due{};
  bytes payload;
  bool operator==(const bot_timer&) const = default;
};
struct bot_outside_call {
  std::string name;
  bytes answer;
  bool operator==(const bot_outside_call&) const = default;
};

struct bot_turn {
  permalink user;
  std::uint64_t number = 0;
  std::uint32_t attempt = 1;
  bot_cause cause;
  log_index release{};
  wall_ms now{};
  digest seed;
  std::vector<bot_outside_call> outside;

  /// A checkpoint is no attempt: it pins a running turn to its release, and from level 4 on its rows hold results of effects.
  enum class outcome : std::uint8_t { done, failed, set_aside, checkpoint };
  outcome what = outcome::done;
  // done; messages, timers and mail also as the last word of what is set aside
  std::uint32_t messages = 0;           ///< of the batch, behind those of the turns before
  std::vector<bot_timer> timers;
  std::optional<bot_memory> state;  ///< nothing: as it was
  std::vector<std::uint32_t> seals;     ///< messages to be sealed: 0 the one that came, 1… those that this turn sends
  // failed, set_aside
  std::string error;
  // set_aside
  std::string trace;
  bool pause = false;
  // from level 2 on
  std::vector<bot_mail> mail{};
  std::vector<bot_row_change> rows{};
  std::vector<bot_rows_read> reads{};
  std::vector<bot_audience> audiences{};
  // from level 3 on
  turn_marks marks{};
  // from level 4 on; a failed turn then also keeps its `trace`
  std::optional<turn_span> span{};
  /// From level 5 on, of every turn that is set aside. A turn that is done has them if it leaves a report, and then also
  /// has `error`, `trace` and `pause`.
  std::optional<letter_terms> letter{};
  bool makes_letter() const { return what == outcome::set_aside || letter; }
  trace_context trace_of_children() const { return span ? span->context : trace_context{}; }
  bool is_checkpoint() const { return what == outcome::checkpoint; }
  /// Whether its cause is dealt with. Otherwise the turn has another record.
  bool is_final() const { return what == outcome::done || what == outcome::set_aside; }
  /// From level 5 on: it records the outcome of a step together with the turn that this outcome causes. The log
  /// holds that outcome and the seed only in its journal entry.
  bool continues_step() const { return marks.resumes && cause.timer.is<timers::step_attempt>(); }
  bool has_more() const {
    return !mail.empty() || !rows.empty() || !reads.empty() || !audiences.empty() || marks != turn_marks{} || span || letter || is_checkpoint() ||
           (what == outcome::set_aside && (messages > 0 || !timers.empty()));
  }
  bool operator==(const bot_turn&) const = default;
};
/// Of the turn in an entry, never less.
std::size_t size_of(const bot_turn& turn);

struct bot_order_given {
  enum class kind : std::uint8_t { pause, resume, retry, drop, release, hand_over, configure, move, remove, cancel, kill, interrupt };
  permalink bot;
  kind what = kind::pause;
  std::uint64_t number = 0;  ///< retry, drop: of the dead letter; release, move: index of the deployment; kill: of the invocation
  permalink user;            ///< pause, resume, move, cancel; zero: the whole bot. hand_over; zero: those who run the cluster
  // release, as in bot_deployment. For move, `step` is the release to move from; 0: any. For retry, it is a retry_mode.
  std::uint64_t step = 0;
  public_key signer{};
  signet::signature signature{};
  std::vector<bot_setting> settings{};  ///< configure
};

// ---- watchers --------------------------------------------------------------------------------------------------------

/// The longest life of a grant, from its entry on.
inline constexpr std::uint64_t grant_ms_max = 366 * std::uint64_t{86'400'000};

/// An identity may read status and metrics until then; or it may no longer.
struct watch_grant {
  permalink watcher;
  wall_ms ends{};          ///< 0: revoked
  std::uint64_t step = 0;  ///< 1, 2, 3… through all that is said of this watcher
  public_key node;         ///< who signs: the node at which the operator has said so
  signet::signature signature;
  std::string bot{};       ///< from level 5 on: the grant is for the commands about this bot instead
  bool may_change = false; ///< that bot; otherwise the grant is read-only
};
/// What `signature` is over, under label "grant".
bytes grant_content(const cluster_id& cluster, const watch_grant& what);

/// A voucher for the key of this node.
struct node_vouched {
  std::string node;
  voucher what;
};

// ---- one function a kind ---------------------------------------------------------------------------------------------

bytes founded_entry(const cluster_id& cluster);
bytes identity_entry(bytes_view identity_version);
bytes session_opened_entry(const session_opening& what);
inline constexpr std::size_t openings_per_entry_max = 1'024;
bytes sessions_opened_entry(std::span<const session_opening> what);
bytes session_renewed_entry(const session_renewal& what);
bytes sessions_closed_entry(std::span<const session_closing> what);
bytes inbox_taken_entry(const inbox_taking& what);
bytes batch_entry(bytes_view batch);
bytes cursors_entry(std::span<const cursor_moved> what);
bytes security_events_entry(std::span<const security_event> what);
bytes program_stored_entry(const program_part& what);
bytes bot_deployed_entry(const bot_deployment& what);
bytes bot_started_entry(const permalink& bot, std::uint16_t rules = bot_rules_newest);
/// `batch` may be empty: nothing is sent.
bytes bot_committed_entry(const permalink& bot, std::uint64_t epoch, std::span<const bot_turn> turns, bytes_view batch);
bytes bot_ordered_entry(const bot_order_given& what);
bytes sealing_key_entry(const sealing_key_claim& what);
/// Its cluster is that of the log.
bytes tree_head_entry(const tree_head& what);
bytes watch_granted_entry(const watch_grant& what);

/// Levels of a log: see storage/views/level.hpp.
inline constexpr std::uint32_t level_first = 1;
/// The highest one that this program reads, and what it says of itself.
inline constexpr std::uint32_t level_newest = 5;
bytes level_raised_entry(std::uint32_t level);
bytes roster_changed_entry(const roster_change& what);
bytes node_vouched_entry(const node_vouched& what);
bytes retention_entry(const retention_command& what);
bytes reader_named_entry(const reader_record& what);
bytes file_changed_entry(const file_change& what);
bytes clock_set_entry();
bytes member_ordered_entry(const member_ordered& what);

/// Writes timeMs into a serialised LogEntry in place. `malformed`: this is no LogEntry that a builder above made.
status set_entry_time(std::span<std::uint8_t> entry, wall_ms time);
/// What set_entry_time wrote.
result<wall_ms> entry_time(bytes_view entry);
/// Which member of the union LogEntry it is, also one that this version does not know. Nothing: as for set_entry_time.
std::optional<std::uint16_t> entry_kind_number(bytes_view entry);

} // namespace signet
