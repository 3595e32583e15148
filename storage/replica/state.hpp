#pragma once
// The inside of the replica store; shared by the files of this room only.

#include "messages/entries/entries.hpp"
#include "messages/util/failpoints.hpp"
#include "messages/util/hooks.hpp"
#include "storage/snapshot/cleanup.hpp"
#include "storage/log/event_log.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/replica/store.hpp"
#include "storage/replica/unapplied_entries.hpp"
#include "storage/compaction/rewriting.hpp"
#include "storage/views/level.hpp"

#include <deque>
#include <map>

namespace signet::storage {

struct replica_store::state {
  replica_options options;
  std::unique_ptr<environment> env;
  std::optional<raft::core> core;
  applier apply;
  identity_of_store identity;
  peer::store_id store_name;

  /// What stands in the store, or will once txn is committed.
  event_log::head head;
  raft::hard_state hard_state;
  proven_batches proven;
  applied_state applied;
  signet::term applied_term{};
  log_index snapshot_at{};     ///< what the core was told last
  bool founded = false;        ///< Founded is applied
  std::uint32_t level = level_first;  ///< of the applied state
  standing_orders orders;             ///< likewise
  /// The newest entry that raises the level and is not applied yet.
  struct level_ahead {
    log_index index{};
    std::uint32_t level = 0;
  };
  std::optional<level_ahead> rises;
  bool first_entries_sent = false;  ///< in this leadership

  unapplied_entries unapplied;
  /// The open transaction of this turn, and whether it must end with an LMDB commit.
  std::optional<write_txn> txn;
  bool must_commit = false;
  /// The first entry that is not durable, and the first one that is not even in the transaction.
  std::optional<log_index> fresh_first, unwritten_first;
  raft::write_number written{};
  /// Held back until the transaction has ended.
  std::vector<proposal_answer> staged_answers;
  std::vector<outgoing_message> staged_messages;
  bool hard_state_pending = false;  ///< the open transaction holds a term or vote that no message may leave before
  early_handler hand_early;         ///< of this turn
  std::vector<appended_proposal> early_places;  ///< of the proposals of peers
  /// Only with the bugs ACK_EARLY and ELECT_UNPERSISTED: a transaction that is committed too late.
  std::optional<write_txn> late;

  struct queued_proposal {
    proposal_ticket ticket{};
    bytes entry;
    proposer from = proposer::local;
  };
  struct waiting_proposal {
    proposal_ticket ticket{};
    signet::term term{};
    std::size_t size_bytes = 0;
  };
  std::deque<queued_proposal> queue;
  std::multimap<log_index, waiting_proposal> waiting;
  /// What apply said lately, kept while remember_results() says so.
  std::deque<std::pair<log_index, digest>> state_hashes;
  std::function<void(write_txn&)> also_write;
  std::vector<raft::server_id> shipped_to;
  std::map<raft::server_id, log_index> sent_behind;  ///< prev_index of the last entries that each member was sent
  bool results_remembered = false;
  std::deque<entry_result> recent;
  std::uint64_t tickets = 0;
  std::size_t in_flight_bytes = 0;
  struct received_message {
    raft::incoming message;
    bool is_commit_notice = false;
  };
  std::deque<received_message> inbox;

  /// What happened outside a turn: part of the next turn's result.
  turn_result carried;
  std::optional<space> free_space;  ///< measured since the last turn
  std::uint64_t taken_bytes = 0;    ///< what entries of peers may take of it
  std::uint64_t missing_bytes = 0;  ///< so much would have to be free for the next entry of a peer; 0: it has room
  majority_free_space majority;

  /// A failure of the disk, or of this program: see replica_store.hpp.
  [[noreturn]] static void stop(ec code, std::string why) { throw storage_failure(code, std::move(why)); }

  // -- a turn (turn.cpp): rows into the open transaction, everything else held back until its end ----------------------
  write_txn& writing();
  void absorb(result<raft::update> stepped, turn_result& out);
  void append(raft::update::append added);
  void write_entries();
  void truncate(log_index from);
  void note_level(log_index index, raft::entry_type type, bytes_view payload);
  void take_messages(steady_ms now, turn_result& out);
#ifdef SIGNET_TEST_HOOKS
  /// Known bug: a range of the log that comes in replaces whatever stands behind it, too.
  void ship_over_newer(const raft::incoming& message);
#endif
  void take_proposals(steady_ms now, wall_ms wall, turn_result& out);
  /// With the time, which is what the clock says and no more: an entry that is never committed must leave nothing behind.
  bytes stamped(bytes entry, wall_ms wall);
  void finish(steady_ms now, turn_result& out);
  bool answers_before_flush(log_index target) const;
  void publish_effects(log_index target, turn_result& out);
  void flush(log_index target, steady_ms now, turn_result& out);
  void end_transaction(log_index applied_before, bool must_sync, turn_result& out);
  void hand_out_early();
  /// Only with no transaction open: everything staged is durable.
  void hand_out(turn_result& out);
  /// Its results are part of the next turn's.
  status step_between_turns(result<raft::update> stepped, steady_ms now);

  // -- the tail and the periodic commit (committing.cpp) ----------------------------------------------------------------
  std::optional<steady_ms> commit_due;  ///< nothing: LMDB has everything
  steady_ms keys_looked_at{}, tail_due{};
  /// What the rows in memory may take on the disk.
  std::uint64_t backlog_bytes() const;
  bool has_space_to_commit() const;
  /// These three are called with no transaction open.
  void open_tail(steady_ms now, turn_result& out);
  void commit_if_due(steady_ms now, turn_result& out);
  bool must_destroy_keys(steady_ms now);

  // -- the first entries of a leadership (first_entries.cpp) ------------------------------------------------------------
  std::uint32_t level_in_log() const { return std::max(level, rises ? rises->level : level_first); }
  std::vector<bytes> first_entries() const;

  // -- long work in short slices (maintenance.cpp) ----------------------------------------------------------------------
  snapshots begins;
  struct digest_in_progress {
    snapshot_mark so_far;
    bytes next{};
    bool done = false;
  };
  std::optional<digest_in_progress> digesting;
  std::optional<snapshot_cleanup> cleanup;
  std::optional<rewriter> rewriting;
  compaction compacted;
  /// Nothing: a slice has just been done, and the rest behind it begins with the next turn.
  std::optional<steady_ms> maintenance_due;
  bool has_maintenance() const { return digesting || cleanup || compacted.runs; }
  void follow_snapshot(const read_txn& from);
  /// Before the turn writes anything.
  void do_maintenance(steady_ms now);
  bool continue_digest();
  bool compact_on();

  // -- free space (free_space.cpp) --------------------------------------------------------------------------------------
  space measure() const { return options.measure ? options.measure() : env->measure(); }
  /// Measured once a turn at most, less what the next commit needs.
  const space& measured();
  /// What is free above one of so many parts of the reserve, on the disk and in the map.
  std::uint64_t free_above(std::uint64_t parts);
  /// Of the free pages inside the file, those that can be counted on.
  std::uint64_t reusable_bytes();
  bool disk_low(bool from_reserve);
  bool only_map_is_low();
  peer::room room();
  status may_propose(bytes_view entry, bool from_reserve, bool leading);
  /// Of the entries that a peer sends; the others are as good as lost on the way.
  void keep_what_fits(raft::append_entries& range);
  log_index apply_limit();  ///< the last entry whose effects this turn has space for

  // -- messages for peers (outgoing.cpp) --------------------------------------------------------------------------------
  void stage(raft::outgoing&& message);
  void ask_for_shipment(raft::server_id to, log_index target);
  /// Fills in the entries from the log as it stands now. Several messages when their bytes are too many for one: each
  /// follows the one before, and one that is lost makes the follower refuse those behind it.
  void stage_append(const read_txn& from, raft::server_id to, raft::append_entries whole);
  raft::entry entry_at(const read_txn& from, log_index index);
  /// Hash of the log record at `index`; zero if it does not stand here.
  digest chain_at(const read_txn& from, log_index index) const;

  // -- effects of what is committed (applying.cpp) ----------------------------------------------------------------------
  /// A sole voter's entries are committed by the very transaction that makes them durable.
  log_index apply_target() const;
  void apply_next(write_txn& to);
  /// As far as one transaction may go.
  void apply_up_to(write_txn& to, log_index target);
  void answer(proposal_ticket ticket, std::size_t size_bytes, result<entry_result> outcome);

  // -- opening (opening.cpp) --------------------------------------------------------------------------------------------
  /// Nothing: a joining store, which takes no part in consensus yet.
  result<std::optional<raft::boot>> read_store();
  /// Entries [first, head]; the core looks into the payload of changes only.
  std::vector<raft::entry> read_tail(const read_txn& from, log_index first);
  status start(steady_ms now, wall_ms wall);
};

} // namespace signet::storage
