#pragma once
// REPLICA STORE: the replica's turn without actors. It owns the consensus core and the one environment, and is the only
// writer of the data directory.
//
// The problem: an entry must be durable, committed, applied and answered in this order, one disk sync must carry many
// entries, and a kill at any moment must lose nothing that was answered.
// The idea: proposals and peer messages queue up; turn() feeds them to the core, and makes the new entries, term and
// vote durable with ONE flush of the tail file. The effects of committed entries are published without a flush, because
// a restart can apply those entries again. LMDB gets all rows in a periodic commit.
// Invariants: an answer is given only for an entry that is durable here and on a majority, and whose effects are visible;
// the applied index in the store is never above the last log record; entry times never decrease.
//
// A cluster of one commits an entry by making it durable here, so its effects go into the same transaction. With several
// voters an entry is applied in a later turn, when a majority has it.
//
// Failures: open() and found() return them. After that every failure of the disk, and a core that says stop, is thrown as
// storage_failure: the process must exit (71); a restart recovers from what is durable. Belongs to one thread.

#include "messages/bytes.hpp"
#include "messages/entries/retention_command.hpp"
#include "messages/seams.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/log/entry_proofs.hpp"
#include "storage/peer/frame.hpp"
#include "storage/peer/log_shipper.hpp"
#include "storage/raft/core.hpp"
#include "storage/apply/apply.hpp"
#include "storage/views/level.hpp"
#include "storage/views/member_orders.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace signet::storage {

/// What a cluster begins with; the same on every founding member.
struct founding {
  cluster_id cluster;
  raft::configuration members;
};

/// What a new leader appends before any proposal, if its log lacks it.
struct first_entry_rules {
  std::uint32_t level_min = 1;       ///< an existing log is raised to this feature level
  std::uint32_t founding_level = 1;  ///< a new log starts at this one
  bytes founding_policy{};           ///< the entry with the admission policy of a new log; empty: it admits anyone
};

struct replica_options {
  std::filesystem::path directory;
  std::uint64_t map_bytes = 64ULL << 30;
  unsigned readers_max = 126;
  std::shared_ptr<const data_key> encrypted_by = nullptr;  ///< see environment_options
  /// consensus.self names this node in founding.members; 0 when opening: whoever the store says it is. Remembering many entries behind a snapshot costs next to nothing,
  /// because their bytes stand in the log: so followers that were away are served from there.
  /// The window is as large as in_flight_entries_max below, so bytes limit replication and the number of entries does not.
  raft::options consensus{.in_flight_entries_max = 8'192, .trailing_entries = 1U << 20};
  /// How many applied entries a start reads for the same purpose.
  std::uint32_t start_tail_entries = 512;
  /// How often the core is told that what is applied needs no replay: it then forgets all but consensus.trailing_entries.
  std::uint64_t snapshot_every_entries = 4'096;
  /// A store of another cluster is refused; none: whichever stands there.
  std::optional<cluster_id> expected_cluster;
  /// Accepted and not yet answered; above: ec::overloaded.
  std::size_t in_flight_entries_max = 8'192;
  std::size_t in_flight_bytes_max = 16U << 20;
  /// What one transaction takes at most; the rest waits for the next turn.
  std::size_t turn_entries_max = 1'024;
  std::size_t turn_bytes_max = 8U << 20;
  /// Payloads in one append_entries; more are split over several.
  std::size_t append_bytes_max = peer::payload_bytes_max;
  /// Payloads that consensus sends to one member at once. A member that lacks more gets the log in ranges.
  std::size_t window_bytes_max = 12U << 20;
  /// The size of the tail file, which is opened at that feature level. 0: every transaction is an LMDB commit.
  std::uint64_t tail_bytes = 0;
  std::uint32_t tail_level = level_of_tail;
  /// The longest time for which rows wait for their LMDB commit.
  std::uint64_t commit_every_ms = 250;
  /// Proposals are refused with ec::disk_full while less than the larger of both is free; those from the reserve are
  /// refused below a sixteenth of it.
  std::uint64_t reserve_bytes = 256ULL << 20;
  unsigned reserve_percent = 5;
  /// What one turn does of surveying, deleting and compacting; a piece for a new node is four times as much.
  std::size_t maintenance_bytes = 128U << 10;
  /// Draws the name of a new store.
  random_source* random = &system_random();
  /// How much is free; for tests. Default: the environment's own measure().
  std::function<space()> measure;
  first_entry_rules first_entries{};
};
environment_options environment_options_of(const replica_options& from);

/// Names a proposal until it is answered: 1, 2, 3… in this process.
enum class proposal_ticket : std::uint64_t {};

/// A peer learns only where its proposal stands, and is told so before the flush.
enum class proposer : std::uint8_t { local, peer };

struct proposal_answer {
  proposal_ticket ticket{};
  /// What apply said, once durable on a majority and applied. Errors: not_leader (nothing happened and never will: it was
  /// not appended, or another entry has taken its place), unknown_outcome (await() only: it happened, but too long ago).
  /// While nobody knows whether an entry of a lost leadership survives, there is no answer: who cannot wait gives up.
  result<entry_result> outcome;
};

/// Where a proposal stands in the log of a leader.
struct appended_proposal {
  proposal_ticket ticket{};
  log_index index{};
  signet::term term{};
};

/// A message for a peer, entries filled in; prev_chain as in peer::consensus.
struct outgoing_message {
  raft::server_id to{};
  raft::message body;
  digest prev_chain;
};
/// What need not wait for this turn's flush. It comes before the messages and answers of turn_result.
struct early_output {
  std::vector<outgoing_message> messages;
  std::vector<proposal_answer> answers;
  std::vector<appended_proposal> places;  ///< of the proposals of peers
  log_index applied{};
};
/// Called whenever the term and vote are durable and slow work is about to begin, even if there is no output.
using early_handler = std::function<void(early_output)>;

/// How far the log and the state go. The log is durable, and a crash may set the applied index back.
struct log_end {
  log_index last{};
  signet::term last_term{};
  log_index applied{};
  signet::term applied_term{};
  digest applied_chain;  ///< hash of the record at `applied`
};

struct turn_result {
  std::vector<proposal_answer> answers;   ///< in the order of their log indexes
  log_index applied{};                    ///< the entries up to here are durable, and their effects are visible
  bool advanced = false;                  ///< `applied` has moved: wake the fan-out
  std::vector<appended_proposal> appended;  ///< in this turn
  std::vector<outgoing_message> messages;   ///< for peers
  std::vector<error> refused_messages;    ///< what peers sent against the rules; log them
  /// The leader does not remember what this node lacks: the log must be shipped to it by other means, and until then
  /// this node only listens.
  std::optional<raft::snapshot_meta> far_behind;
  bool role_changed = false;
  std::size_t commits = 0;                ///< transactions that were flushed
  bool more = false;                      ///< proposals are still queued: take another turn at once
};

struct replica_status {
  cluster_id cluster;
  raft::server_id self{};
  raft::role role{};
  raft::server_id leader{};  ///< 0: unknown
  signet::term term{};
  log_index last{}, committed{}, applied{};
  digest state_hash;
  std::size_t in_flight_entries = 0, in_flight_bytes = 0;
  bool disk_low = false;
  bool map_low = false;  ///< it is the map that has no room, not the disk
};

/// What the members have room for, for the leader's answers to proposals.
struct majority_free_space {
  bool of_several = false;              ///< there are other voters
  peer::room room = peer::room::fine;   ///< a majority of the voters has so much room, or more
  std::string short_of;                 ///< who has less, in words; empty if fine
};

/// Where the log of this store begins, and where it is to.
struct snapshots {
  snapshot_mark standing;
  log_index cut{};          ///< that waits to become the next; 0: none
  snapshot_mark digested;  ///< what this node has found at the newest cut that it could agree to
};

/// The newest one of this process.
struct compaction {
  bool runs = false;
  std::uint64_t rows_done = 0, rows = 0;
  status outcome{};
};

class replica_store {
public:
  /// Whether a store was founded in this directory, or at least begun: then open() says not_found until found() is done.
  static bool present(const std::filesystem::path& directory);
  /// Whether found() or make_blank() was done. Reads only. Errors: as environment::open.
  static result<bool> founded(const std::filesystem::path& directory, std::shared_ptr<const data_key> encrypted_by = nullptr);

  /// Makes the durable state with which a founding member starts: term 1 and the configuration at index 1, in one
  /// transaction. already_exists: a store stands there. A crash leaves either nothing or all of it.
  static status found(const replica_options& options, const founding& what);

  /// Makes a joining store: it belongs to a cluster, has no server id, and waits for assign(). already_exists as above.
  static status make_blank(const replica_options& options, const cluster_id& cluster);

  /// Opens a founded or joining store, makes a new term durable if this node votes alone, starts the core and takes the first turn:
  /// a cluster of one has applied its whole log when this returns. Reads the last start_tail_entries records and what is
  /// not applied yet, so it is fast however long the log is.
  /// not_found (no store; found() it), locked, wrong_format, configuration (another cluster, another node), corrupt, io.
  static result<std::unique_ptr<replica_store>> open(replica_options options, steady_ms now, wall_ms wall);

  /// Like a crash, it leaves the tail open.
  ~replica_store();
  /// For a clean stop: commits and removes the tail, if the disk has space for that.
  void close();

  /// Queues a serialised LogEntry (messages/entries/entries.hpp); the next turns take it. Its timeMs is set here.
  /// overloaded, disk_full, malformed, wrong_format (its kind is above the level of the log): nothing was queued. `from_reserve`: cursor advances, closings, security events,
  /// which go on while the disk is low, because they are small or make room.
  result<proposal_ticket> propose(bytes_view entry, bool from_reserve = false, proposer from = proposer::local);
  /// Whoever verifies a batch on its way into the log leaves it here, for all who come after, and for apply.
  proven_batches& proven();
  /// What propose() would say of it now. Not `leading`: the leader judges; only a node that takes no entries says so itself.
  status proposable(bytes_view entry, bool from_reserve, bool leading);
  /// Answers when the entry at `index` is applied here: with what apply said, if it is the one of that term. For
  /// proposals that another node has appended. Applied already: with what it said, if that is still remembered.
  proposal_ticket await(log_index index, term at);
  /// Whether to keep what apply says, for await() calls that come after it: the last few thousand entries.
  void remember_results(bool on);
  /// Queues what a peer sent. A joining store drops it. See peer::consensus for `is_commit_notice`.
  void receive(raft::incoming message, bool is_commit_notice = false);
  /// Whether only clients that read their inboxes could be waiting for the entries that are not applied yet.
  bool has_only_plain_entries_left() const;
  /// The same for all entries after `index`.
  bool has_only_plain_entries_after(log_index index) const;

  /// One turn. `now` for elections, `wall` for entry times. Call it when something is queued and at next_timeout().
  turn_result turn(steady_ms now, wall_ms wall, early_handler early = nullptr);
  steady_ms next_timeout() const;
  bool work_queued() const;

  /// For readers of any thread. No write transaction but through turn().
  environment& store();
  log_index applied() const;
  replica_status picture() const;
  log_end end_of_log() const;
  struct record_in_log {
    signet::term term{};
    digest chain;  ///< hash of the record
  };
  std::optional<record_in_log> find_record(log_index index) const;
  /// Durable entries [from, …) as peer::slice_reader says.
  std::optional<peer::log_slice> read_slice(log_index from, std::size_t entries_max, std::size_t bytes_max) const;
  /// Chain and state hash after the entry at `index`: for the last few thousand applied in this process, and for the one
  /// that was applied when it started.
  std::optional<peer::checkpoint> checkpoint_at(log_index index) const;
  peer::room room() const;
  /// Counts from now on.
  void note_majority(majority_free_space what);
  /// Members to whom the log is shipped: what consensus sends them carries no entries, which would only arrive twice.
  void ship_to(std::vector<raft::server_id> members);
  /// Whatever else shall be written with the next transaction; called in each, just before its end.
  void with_commits(std::function<void(write_txn&)> also);
  peer::store_id name_of_store() const;
  /// Of the applied state: see storage/views/level.hpp.
  std::uint32_t level() const;
  const standing_orders& orders() const;
  /// What the level will be when the whole log is applied.
  std::uint32_t level_in_log() const;
  /// Has no server id and no consensus() yet.
  bool joining() const;
  /// Makes a joining store a member under this id, which no server may ever have had: durable when it returns.
  /// already_exists: it is one.
  status assign(raft::server_id self, steady_ms now, wall_ms wall);
  /// Likewise, and a store that has taken a whole beginning takes its place. locked: not now.
  status assign(raft::server_id self, std::unique_ptr<environment>& arrived, steady_ms now, wall_ms wall);

  const snapshots& base_snapshot() const;
  /// The turns that follow rewrite the store, and go on in the new file. Nothing happens if they do so already.
  void compact();
  const compaction& compacting() const;
  /// Read only; its events come through here. Not while joining().
  const raft::core& consensus() const;
  /// Membership and hand-over of leadership (see raft::core); what they append is written by the next turn.
  status change_members(const raft::configuration& next, steady_ms now);
  status catch_up(raft::server_id learner, steady_ms now);
  status hand_over(raft::server_id to, steady_ms now);

private:
  struct state;
  explicit replica_store(std::unique_ptr<state> s);
  std::unique_ptr<state> state_;
};

} // namespace signet::storage
