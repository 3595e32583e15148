#pragma once
// The inside of the replicator; shared by the files of this room only.

#include "storage/snapshot/install.hpp"
#include "storage/cluster/peers.hpp"
#include "storage/cluster/replicator.hpp"
#include "storage/log/entry_proofs.hpp"
#include "storage/peer/divergence_watch.hpp"
#include "storage/peer/log_shipper.hpp"
#include "storage/peer/member_memory.hpp"

#include <atomic>
#include <deque>

namespace signet::storage {

template <class... F>
struct cases : F... {
  using F::operator()...;
};
template <class... F>
cases(F...) -> cases<F...>;

/// A leader asks a follower where it stands until it says so.
inline constexpr std::uint64_t ask_position_every_ms = 200;
inline constexpr std::uint64_t tell_vitals_every_ms = 1'000;
/// It tells who was removed, until their link is taken down.
inline constexpr std::uint64_t tell_removed_every_ms = 10'000;

struct replicator::state {
  replicator_options options;
  std::unique_ptr<replica_store> store;
  proposal_desk desk;
  peers known;

  /// What came in since the last turn.
  struct received {
    std::string from;
    peer::frame what;
  };
  std::deque<received> inbox;
  std::vector<std::pair<std::string, peer::body>> outbox;
  /// Proposals of other nodes in our log or on the way to it, by the store's ticket.
  struct foreign {
    std::string node;
    peer::forward_ticket ticket{};
  };
  std::unordered_map<std::uint64_t, foreign> foreigners;
  member_changes changes;
  std::optional<error> fenced;
  /// The term of the leader that has reported this node's removal. It is not stored: the leader repeats the report.
  std::optional<signet::term> removed_in;
  steady_ms leader_heard{};  ///< when entries or a heartbeat last arrived
  /// What is being shipped, by node name: in this leadership, over this link.
  struct shipment {
    raft::server_id to{};
    log_index target{};
    steady_ms asked{};  ///< for its position
    int told_too_little = 0;  ///< how often that lay before the snapshot
    std::optional<peer::log_shipper> shipper;
  };
  std::map<std::string, shipment> shipments;
  signet::term shipping_term{};

  peer::member_memory memory;
  peer::divergence_watch watch;
  bool checkpoint_received = false;
  /// Ahead of our log, oldest first: a majority of the voters holds these. Entries up to the newest are appended without
  /// proofs; when one is reached, our chain must be the same, or this node fences itself.
  std::deque<peer::checkpoint> trusted;
  std::atomic<log_index> checked_up_to{};
  log_index voters_of{};
  std::set<std::string> complained;  ///< alarms that were raised and still stand

  steady_ms turned{};  ///< when the last turn was
  wall_ms wall{};
  wall_ms machine_clock{};  ///< 0: it was not told
  /// What this leader has proposed, until the store has appended or refused it; else 0.
  std::uint32_t level_proposed = 0;
  proposal_ticket level_ticket{};
  std::optional<steady_ms> vitals_told;
  peer::vitals told_vitals;
  signet::term blanks_of{};  ///< leadership in which blank nodes were last asked again
  signet::term announced_term{};
  raft::server_id announced_leader{};

  state(replicator_options from, std::unique_ptr<replica_store> opened);

  // -- what it knows -------------------------------------------------------------------------------------------------
  bool leads() const { return !store->joining() && store->consensus().role() == raft::role::leader; }
  bool is_on_hold() const { return options.is_on_hold(store->store().read()); }
  raft::server_id self() const { return store->joining() ? raft::server_id{} : store->picture().self; }
  std::optional<std::string> leader_name() const;
  proposal_desk::destination destination() const;
  void forget_link(const std::string& node, steady_ms now);

  // -- frames out ----------------------------------------------------------------------------------------------------
  void send(replicator_turn& out, const std::string& node, raft::server_id to, peer::body what) const;
  std::vector<outgoing_frame> frames_of(std::vector<outgoing_message> messages);
  peer::position own_position() const;
  void nudge(replicator_turn& out);
  steady_ms next_notice{UINT64_MAX};  ///< the earliest known_peer::notice_due

  // -- frames in (receive.cpp) -----------------------------------------------------------------------------------------
  void take_frames(steady_ms now, wall_ms wall, replicator_turn& out);
  void take(const std::string& from, peer::frame& what, steady_ms now, wall_ms wall, replicator_turn& out);
  void take_consensus(const std::string& from, peer::frame& what, peer::consensus& said, replicator_turn& out);
  void take_proposals(const std::string& from, peer::proposals& what, replicator_turn& out);

  // -- shipping.cpp ----------------------------------------------------------------------------------------------------
  void want_shipment(const std::string& node, raft::server_id to, log_index target);
  void look_who_lags();
  /// `at`: the term in which the node has said so.
  void begin_shipment(const std::string& node, signet::term at, const peer::position& where, replicator_turn& out);
  void ship(steady_ms now, replicator_turn& out);

  // -- watching.cpp ----------------------------------------------------------------------------------------------------
  void take_position(const std::string& from, const peer::frame& what, const peer::position& said, replicator_turn& out);
  void take_reminder(const std::string& from, const peer::rolled_back& said);
  bool believable(const std::string& from, const peer::consensus& said, replicator_turn& out);
  void ask_positions(steady_ms now, replicator_turn& out);
  void note_members();
  void compare(steady_ms now, bool advanced, replicator_turn& out);
  peer::divergence_watch::lookup own_checkpoints() const;
  void follow_majority();
  void alarm(replicator_turn& out, std::string what);

  // -- levels.cpp ------------------------------------------------------------------------------------------------------
  /// The level of the log as it will be when all that this leader has appended is applied.
  std::uint32_t level_wanted() const;
  /// Whether entries of this log may go to `node`: what it cannot read would stop it.
  bool may_get_log(const std::string& node) const;
  /// Whether the node's release is too old to take part. Its link then counts as down until it is made again.
  bool refuses_link(const std::string& node, const peer::frame& what, steady_ms now, replicator_turn& out);
  void raise_level(replicator_turn& out);
  void tell_vitals(steady_ms now, replicator_turn& out);

  // -- free space (free_space.cpp) -------------------------------------------------------------------------------------
  std::map<std::string, peer::room> low_space_nodes;  ///< what this leader has said of it
  std::optional<steady_ms> handed_over;             ///< for want of room
  peer::room free_space_of(const std::string& node) const;
  void assess_free_space(steady_ms now, replicator_turn& out);
  void note_free_space(const std::string& node, peer::room room, replicator_turn& out);

  // -- the snapshot moves (snapshot_agreement.cpp) --------------------------------------------------------------------
  std::optional<proposal_ticket> snapshot_ticket;  ///< until the store has appended or refused it
  log_index settled_cut{};                          ///< about which this leadership has proposed something…
  signet::term settled_in{};
  steady_ms next_cut{};                             ///< …and when it may propose another cut
  std::uint64_t cuts_in_vain = 0;
  /// Null: it has not told of the cut that waits.
  const snapshot_mark* digested_by(const std::string& node) const;
  std::vector<snapshot_holder> who_holds_snapshot() const;
  void advance_snapshot(steady_ms now, replicator_turn& out);

  // -- a blank node takes it (snapshot_transfer.cpp) -------------------------------------------------------------------
  struct arriving_node {
    peer::member_assigned as;
    std::string leader;
    std::optional<snapshot_install> rows{};
    std::size_t source = 0;  ///< counts on when one fails
    std::set<std::string> givers{};
    steady_ms due{};         ///< for the next question
    bool answered = true;
  };
  std::optional<arriving_node> arriving;
  void take_assignment(const std::string& from, const peer::member_assigned& what, steady_ms now, replicator_turn& out);
  /// Empty: no majority of the voters tells this snapshot.
  std::vector<std::string> sources() const;
  void arrive(steady_ms now, replicator_turn& out);
  void take_chunk(const std::string& from, peer::chunk_sent& what, steady_ms now, replicator_turn& out);
  void give_chunk(const std::string& to, const peer::chunk_requested& what, replicator_turn& out);
  void tell_position();

  // -- healing (healing.cpp) -------------------------------------------------------------------------------------------
  struct leave_of_member {
    std::string node;
    raft::server_id id{};
    raft::member_role role{};
    steady_ms begun{};
  };
  std::optional<leave_of_member> leave;  ///< the last one that this leader has granted
  bool is_back(const leave_of_member& who) const;
  status may_spare(const std::string& node, steady_ms now) const;

  // -- members (members.cpp) -------------------------------------------------------------------------------------------
  member_changes::leader_view leader_view(steady_ms now);
  void change_members(steady_ms now, replicator_turn& out);
  void tell_removed(steady_ms now, replicator_turn& out);
  void take_removal(const std::string& from, signet::term at, const peer::member_removed& said, replicator_turn& out);
  std::uint64_t entry_age_ms(log_index index) const;

  // -- proposals -------------------------------------------------------------------------------------------------------
  void dispatch(steady_ms now, replicator_turn& out);
  void tell_proposers(turn_result& done, steady_ms now, replicator_turn& out);
  void pass_on(const std::vector<appended_proposal>& places, std::vector<proposal_answer> answers, steady_ms now, replicator_turn& out);
};

} // namespace signet::storage
