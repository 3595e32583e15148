#pragma once
// OPERATOR DESK: what an operator asks of the cluster, on whichever node he asks it: how it stands, and who belongs to it.
//
// Only the leader can answer. Any other node sends the question to it as a peer frame and hands back the answer; without a
// leader it answers `status` with what it knows itself (marked stale) and refuses the rest. An answer that does not come
// within answer_ms is unknown_outcome: all requests may be repeated.
//
// Before the leader answers `status`, it pings the other nodes. A node that had died before the request is therefore never
// reported as alive, although a failure takes an election timeout to be noticed otherwise.
//
// The requests and answers are those of messages/admin/cluster.hpp. Orders are answered when they have begun; how they end
// stands in the status ("change", "ended"). A node whose store is damaged (actors/healing) also asks, of any node,
// {"do": "record", "index": N, "at": BYTE, "applied": N} → {"size", "part", "applied"}: a piece of a stored log record, from a node
// that has applied so much.
//
// Whoever has a link may ask: the node table names him, and his key is pinned. Decides nothing itself; one thread.

#include "messages/admin/cluster.hpp"
#include "storage/cluster/replicator.hpp"

#include <deque>
#include <map>
#include <set>

namespace signet {

class operator_desk {
public:
  static constexpr std::uint64_t answer_ms = 5'000;
  static constexpr std::uint64_t ping_timeout_ms = 3'000;
  static constexpr std::size_t pending_max = 64;
  static constexpr std::size_t ended_max = 16;
  static constexpr std::string_view record_request_prefix = R"({"do":"record")";  ///< how it begins

  /// `replicator` outlives the desk; `first` is drawn at start, so that answers to an earlier process are not mistaken.
  operator_desk(storage::replicator& replicator, std::uint64_t first) : replicator_{replicator}, next_{first} {}

  struct answered {
    std::uint64_t number = 0;
    result<std::string> what;
  };
  /// Its answer comes with a later answers(), perhaps the next.
  std::uint64_t ask(const std::string& text, steady_ms now);
  /// What a turn of the replicator brought for the shell; other kinds than admin requests and answers are ignored.
  void receive(const storage::peer_request& what, steady_ms now);
  void note(const storage::member_changes::finished& what);
  /// Those that are ready or have waited too long.
  std::vector<answered> answers(steady_ms now);
  bool waiting() const { return !forwarded_.empty() || !ping_rounds_.empty() || !ready_.empty(); }

private:
  struct requester {
    std::string node;  ///< empty: this one
    std::uint64_t number = 0;
  };
  /// A status request that waits for the replies to its pings.
  struct ping_round {
    requester from;
    std::set<std::string> silent;
    steady_ms until{};
  };
  void reply(const requester& to, result<std::string> what);
  void handle(const requester& from, const std::string& text, steady_ms now);
  void finish_ping_rounds(steady_ms now);
  result<std::string> answer_here(const std::string& text, steady_ms now);
  /// Any node answers this; not_leader: it has none, another one may.
  result<std::string> record_part(const std::string& text) const;
  result<admin::cluster::started> begin(member_order::kind what, steady_ms now, const admin::cluster::node_request& asked);
  admin::cluster::state status(steady_ms now) const;

  storage::replicator& replicator_;
  std::uint64_t next_;
  std::map<std::uint64_t, steady_ms> forwarded_;  // number → when to give up
  std::map<std::uint64_t, ping_round> ping_rounds_;  // by the number of their pings
  std::vector<answered> ready_;
  struct ended {
    std::uint64_t number = 0;
    member_order order;
    std::string outcome;  // "done", or why not
  };
  std::deque<ended> ended_;
};

/// What a person needs to know of failure domains. `zone_of`: by node name. Voters without a zone each stand in one of their own.
admin::cluster::zone_report zones_of(const admin::cluster::state& cluster, const std::map<std::string, std::string>& zone_of);

} // namespace signet
