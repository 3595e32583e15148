#pragma once
// REPLICATOR: one node of a cluster without sockets, threads and clocks: the replica store, and what it takes to be one of
// several. actors/replica is its shell; the simulator drives it directly.
//
// In: proposals of this node's clients, frames of peers, links that come and go, time. Out: answers, frames for peers,
// how far the log is applied. It
//   - takes proposals on any node: those of a follower travel to the leader and are answered from the own apply, so that
//     a client reads what it wrote (storage/cluster/proposal_desk);
//   - carries the messages of consensus, under the node names that the newest configuration in the log gives to ids;
//   - sends the log itself to who is far behind, or further than consensus remembers (storage/peer/log_shipper);
//   - looks at what comes in before it is believed: the chain hash of entries (storage/peer/chain_check), what their
//     authors signed (storage/log/entry_proofs), whether a member shows less than it has promised (storage/peer/member_memory);
//   - compares checkpoints with all others, and fences itself when a majority disagrees (storage/peer/divergence_watch);
//   - changes the members, one at a time (storage/cluster/member_changes);
//   - raises the level of the log when all members read the next one, and keeps out who cannot read it (cluster/levels);
//   - moves the beginning of the log when all members agree, and gives it to new ones (cluster/beginning, cluster/arriving);
//   - refuses messages that no majority has room for, and leads only where there is room (storage/cluster/room);
//   - tells followers what is committed, at once if somebody waits there (a message without entries, when nothing else carries it).
// Names: a member's address in the configuration is its node name; a server id belongs to one store for ever.
//
// Failures: as of replica_store (storage_failure: exit 71). `fenced` says why this node must not go on at all (exit 72).
// One replicator belongs to one thread; store() may be read from any.

#include "storage/cluster/member_changes.hpp"
#include "storage/cluster/proposal_desk.hpp"
#include "storage/peer/frame.hpp"
#include "storage/replica/store.hpp"
#include "storage/views/level.hpp"

namespace signet::storage {

/// How long a leader waits for entries that could carry the commit index to a follower where nobody waits for it.
/// Under steady traffic its timer expires without effect, and each time costs three wake-ups.
inline constexpr std::uint64_t commit_notice_delay_ms = 25;

struct replicator_options {
  replica_options store;  ///< consensus.self may be 0: whoever the store says
  std::string node;       ///< this node's name; the address of its member
  desk_limits proposals;
  member_changes::limits changes;
  file_guard files{};
  /// Whether a client is connected to this node. Otherwise it need not hear of each commit at once.
  std::function<bool()> has_clients = [] { return true; };
  /// While it is true, the membership does not change: a node with an empty store would not know of the hold.
  std::function<bool(const read_txn&)> is_on_hold = [](const read_txn&) { return false; };
  /// A member that lacks more entries gets the log in ranges. Above what a healthy member lacks under load.
  std::uint64_t ship_above_entries = 8'192;
  /// The highest level of a log that this node reads; lower only in tests, where it stands for an older release.
  std::uint32_t reads = level_newest;
  peer::process_id process;         ///< drawn at this start
  std::uint64_t first_forward = 0;  ///< drawn at this start: see proposal_desk
};

struct outgoing_frame {
  std::string to;  ///< node name; its link was up when this was made
  peer::frame what;
};
/// Takes frames that need not wait for this turn's flush: before those of replicator_turn, in order.
using early_frames = std::function<void(std::vector<outgoing_frame>)>;
/// The same for answers. The effects of the entries up to `applied` are visible.
using early_answers = std::function<void(std::vector<proposal_answer>, log_index applied)>;

/// Something of a peer that is the shell's business: admin_request, admin_answer, secret_asked, secret. Its sender's link
/// has been verified; whether it may ask is not judged here.
struct peer_request {
  std::string from;
  peer::body what;
};

struct replicator_turn {
  std::vector<proposal_answer> answers;
  std::vector<outgoing_frame> frames;
  std::vector<peer_request> requests;
  std::vector<member_changes::finished> changes;  ///< orders that have ended, those that the leader began itself too
  log_index applied{};          ///< durable and visible to readers
  bool advanced = false;        ///< `applied` has moved
  bool role_changed = false;    ///< or the leader, or the term
  std::vector<std::string> refused;  ///< what peers sent against the rules: log it
  std::vector<std::string> alarms;   ///< for the operator: nodes that disagree, a member that was rolled back, a twin
  std::optional<error> fenced;  ///< stop now, exit 72; nothing is done in this or any later turn
  std::size_t commits = 0;      ///< transactions, each one sync
  bool more = false;            ///< take another turn at once
};

/// One member, as this node sees it.
struct member_picture {
  std::string node;
  raft::server_id id{};
  raft::member_role role{};
  bool self = false, leader = false, linked = false;
  /// It counts for a majority now. It is linked, and on the leader it also answers. Not when its store is blank.
  bool alive = false;
  log_index match{};               ///< leader only: durable there, as far as it has said
  std::uint64_t lag = 0;           ///< leader only: entries between `match` and the end of the log
  std::optional<steady_ms> heard;  ///< when something of it came in last
  std::uint32_t reads = 0;         ///< the highest level of a log that it reads; 0: it has not told
  peer::room room = peer::room::fine;  ///< on its disk and in its map, as far as it has told
};
/// What another voter says of its clocks, as they would be now: see peer::vitals.
struct clocks_of_voter {
  std::string node;
  wall_ms machine{}, judged{};
};
struct voters_clocks {
  std::size_t all = 1;  ///< this node and the other voters
  std::vector<clocks_of_voter> others;  ///< who was heard of lately
};

std::string_view name(peer::room x);
/// A member for which the beginning of the log waits.
struct snapshot_holder {
  enum class reason : std::uint8_t { away, digests_found, other_rows, other_contents };
  std::string node;
  reason why{};
};

struct cluster_picture {
  replica_status self;
  bool joining = false, leads_surely = false;
  bool removed = false;                   ///< from the cluster; its log ends before that, so members and orders are left empty
  std::string node, leader;               ///< leader: empty if unknown
  log_index members_index{};              ///< of the configuration below
  std::vector<member_picture> members;
  std::uint32_t level = level_first;         ///< of the log: see storage/views/level.hpp
  std::vector<std::string> waiting_to_join;  ///< linked nodes with a blank store
  snapshots begins;
  std::vector<snapshot_holder> holders;
  std::vector<member_order> orders;          ///< that stand in the log and are not done
  std::optional<member_changes::picture> change;  ///< leader only: what is under way
};

class replicator {
public:
  /// Errors of replica_store::open; configuration: the store belongs to a member of another name.
  static result<std::unique_ptr<replicator>> open(replicator_options options, steady_ms now, wall_ms wall);
  ~replicator();

  // -- events: they queue up for the next turn, unless they say otherwise ----------------------------------------------

  /// overloaded, disk_full, malformed: nothing was taken. Else its answer comes in a turn, at most give_up_ms later: what
  /// apply said here; not_leader (no majority; nothing was written), overloaded, disk_full, malformed (nothing was
  /// written), unknown_outcome.
  /// `verified`: the batch of the entry, if this process has verified it. It never leaves this node.
  result<proposal_ticket> propose(proposal what, steady_ms now, std::shared_ptr<const verified_batch> verified = {});
  /// A frame that came over the verified link of this node.
  void receive(const std::string& from, peer::frame what);
  /// What is sent to this node from now on may reach it: on a new connection, too (link_down need not come first).
  void link_up(const std::string& node, steady_ms now);
  /// What is on its way to or from this node may be lost.
  void link_down(const std::string& node, steady_ms now);

  /// `now` never goes back. Call it when something is queued and at next_timeout().
  replicator_turn turn(steady_ms now, wall_ms wall, const early_frames& early = nullptr, const early_answers& answered = nullptr);
  steady_ms next_timeout() const;
  bool work_queued(steady_ms now) const;

  /// Sends to one linked node with the next turn; for what is the shell's business. False: no link.
  bool send(const std::string& to, peer::body what);
  /// Leader: hands leadership to this node, or to whoever is furthest when empty. not_leader, configuration.
  status hand_over(const std::string& to, steady_ms now);

  /// Leader: begins to change the members; a turn tells when it has ended. not_leader; otherwise as
  /// member_changes::begin.
  result<std::uint64_t> order(const member_order& what, steady_ms now);
  void accept_file_loss(const std::string& node, std::string token);

  /// For the others: what the clock of this machine shows, beside the `wall` of a turn, by which this node goes.
  void machine_shows(wall_ms clock);
  voters_clocks clocks(steady_ms now) const;
  /// Leader: whether this member, whose store is damaged, may put it aside at once. Granted to one at a time. not_leader;
  /// overloaded: the others cannot do without it now, and why; configuration: no member.
  status grant_leave(const std::string& node, steady_ms now);

  /// See replica_store.
  void compact();
  const compaction& compacting() const;

  environment& store();
  log_index applied() const;
  /// False: nobody on this node waits for the effects of the entries after `index`.
  bool may_be_awaited_after(log_index index) const;
  std::uint32_t level() const; ///< of the applied state
  void close();  ///< see replica_store
  /// For any thread: the batches that need no check, and the index up to which entries usually need none.
  proven_batches& proven();
  log_index checked_up_to() const;
  bool joining() const;
  bool knows_leader() const;
  peer::room room() const;  ///< of this node
  replica_status picture() const;
  cluster_picture cluster() const;
  const raft::core& consensus() const;  ///< not while joining()

private:
  struct state;
  explicit replicator(std::unique_ptr<state> s);
  std::unique_ptr<state> state_;
};

} // namespace signet::storage
