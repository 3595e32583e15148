#pragma once
// MEMBER CHANGES: who belongs to the cluster, one change at a time, driven by the leader's turn.
//
//   add      a linked node with a blank store becomes a member: appended as standby under a new id, told that id, and if it
//            is to vote, brought up to date and promoted
//   promote  a standby is brought up to date and votes
//   remove   a member is taken out of the configuration (never the leader itself)
//   recover  a member whose store is blank again: its old id is removed, then as add, with the role it had. The leader
//            does that by itself as soon as such a node is linked.
//
// An order is written into the log before its first step, and struck out behind its last one (views/member_orders.hpp). Each step
// is one committed configuration, and between two of them everything is safe. So the next leader reads from the order and the
// members what is left to do.
// Server ids are 1000 + the log index of the entry that adds them, and each is told to one store alone.
//
// A removal or a new vote waits until the files allow it. A recovery does not: it takes no copy away.
//
// What raft::core refuses as a step that must never happen online (between one and two voters) ends the order; what it refuses for
// now is tried again, until nothing has moved for patience_ms. Then a removal is refused for good, so that it surprises nobody days
// later. For the same reason, a leader abandons a removal that it finds in the log if that is older than patience_ms. Any other order
// stands, makes way for others, and goes on when its node is there.
//
// Decides only. Belongs to one thread.

#include "storage/peer/frame.hpp"
#include "storage/raft/core.hpp"
#include "storage/views/member_orders.hpp"

#include <functional>
#include <map>

namespace signet::storage {

inline constexpr std::uint64_t added_ids_from = 1'000;

/// What the leader knows of the node that an order is about.
struct candidate {
  bool linked = false;
  bool joining = false;        ///< it has a blank store…
  peer::store_id store;        ///< …of this name
  raft::server_id speaks_as{};  ///< the id under which it has told its position
  std::uint64_t arrived_bytes = 0;  ///< of the snapshot
};

/// A change that the files must allow: see storage/files/census.hpp.
struct file_guard_request {
  const raft::configuration& members;
  const raft::configuration& next;
  steady_ms ordered;  ///< copies must have been verified since then
  const std::string& accepted_loss;
};
struct file_answer {
  std::string waits_for;       ///< empty: the change may be made
  std::uint64_t progress = 0;  ///< changes while files are verified or copied
};
using file_guard = std::function<file_answer(const file_guard_request&)>;

class member_changes {
public:
  struct limits {
    std::uint32_t patience_ms = 60'000;       ///< without any progress
    std::uint32_t tell_every_ms = 200;        ///< the id, until the node has it
    std::uint32_t absent_ms = 5'000;          ///< an order waits so long for its node to be linked again
    std::uint32_t rest_ms = 30'000;           ///< before one that got stuck is taken up again unasked
    std::uint32_t push_every_ms = 500;        ///< a catch-up, an entry or a hand-over that has not come about
    std::uint64_t nearly_there_entries = 1'000;  ///< behind by so much at most: worth a catch-up
  };
  member_changes() = default;
  explicit member_changes(limits how) : limits_{how} {}

  /// What the world looks like to a step, and what it may do. Every function is called at most once a step; a change that
  /// was accepted is visible in the next one.
  struct leader_view {
    const raft::core& core;
    std::function<candidate(const std::string&)> find;
    std::function<status(const raft::configuration&)> change;
    std::function<status(raft::server_id)> catch_up;
    std::function<void(const std::string&, peer::member_assigned)> tell;
    std::function<status(const member_ordered&)> write;  ///< empty only with a bug that the simulator injects
    std::function<void()> hand_over;
    std::function<std::uint64_t(log_index)> entry_age_ms;
    const standing_orders& orders;
    cluster_id cluster;
    file_guard files{};  ///< empty: there are no files
  };

  /// Begins. overloaded: another change is under way. configuration, not_found: it makes no sense; why is in the context.
  result<std::uint64_t> begin(const member_order& order, const leader_view& view, steady_ms now);
  struct finished {
    std::uint64_t number = 0;
    member_order order;
    status outcome;
  };
  /// Leader: to be called in every turn.
  std::optional<finished> step(const leader_view& view, steady_ms now);
  /// For the order about this node, if it is under way.
  void accept_file_loss(const std::string& node, std::string token);
  /// No leader any more.
  std::optional<finished> leadership_lost();
  /// Goes on with an order that stands, or begins a recovery if one of these nodes with a blank store needs it.
  void look_for_work(const std::vector<std::string>& blank, const leader_view& view, steady_ms now);

  steady_ms next_timeout(steady_ms now) const;
  struct picture {
    member_order order;
    std::string step;
  };
  std::optional<picture> current() const;

private:
  enum class stage : std::uint8_t { take_out, take_in, assign, catch_up, promote, done };
  struct order_under_way {
    std::uint64_t number = 0;
    member_order order;
    stage at = stage::take_in;
    status outcome;              ///< when it is done
    bool submitted = false;      ///< the change of this stage stands in the log
    raft::server_id id{};        ///< of the node, once it has one
    peer::store_id store;
    steady_ms moved{};           ///< when something moved last
    steady_ms told{}, pushed{}, written{};
    steady_ms linked{};          ///< when its node was last
    log_index match{};
    std::uint64_t arrived_bytes = 0;
    std::string last_refusal;
    steady_ms begun{};
    std::string accepted_loss;
    std::uint64_t file_progress = 0;
  };

  void find_work(const std::vector<std::string>& blank, const leader_view& view, steady_ms now);
  void resume(const standing_order& found, const leader_view& view, steady_ms now);
  void take_up(member_order order, const leader_view& view, steady_ms now);
  void plan(order_under_way& each, const leader_view& view, steady_ms now);
  bool log_agrees(order_under_way& each, const leader_view& view, steady_ms now);
  status advance(order_under_way& each, const leader_view& view, steady_ms now);
  status submit(order_under_way& each, const leader_view& view, const raft::configuration& next, steady_ms now);
  bool files_allow(order_under_way& each, const leader_view& view, const raft::configuration& next, steady_ms now);
  void enter(order_under_way& each, stage next, steady_ms now);

  limits limits_;
  std::uint64_t numbers_ = 0;
  std::optional<order_under_way> current_;
  std::optional<order_under_way> put_off_;  ///< a removal that goes on after current_
  std::map<std::string, steady_ms> rests_;  ///< until when nothing is begun unasked for a node
};

} // namespace signet::storage
