// Decides which node may discard a damaged store.
//
// A node that discards its store loses its votes and entries. If two did so at once, acknowledged entries could be
// lost. So a node asks the leader first, which permits one at a time: when all other nodes needed for a majority are
// connected and hold every committed entry, and no other node is catching up. The node is then treated as having lost
// its disk, and the leader adds it again under a new id (member_changes).

#include "storage/cluster/state.hpp"

#include <algorithm>

namespace signet::storage {

namespace {
/// From its leave until its blank store is linked; then that is what others wait for.
constexpr std::uint64_t leave_ms = 30'000;
} // namespace

/// It has come back under another id, and holds what it held.
bool replicator::state::is_back(const leave_of_member& who) const {
  const auto& core = store->consensus();
  return std::any_of(core.members().begin(), core.members().end(), [&](const raft::member& each) {
    return each.address == who.node && each.id != who.id && each.role == who.role &&
           core.match_index(each.id) >= core.commit_index();
  });
}

status replicator::state::may_spare(const std::string& node, steady_ms now) const {
  const auto& core = store->consensus();
  const auto refused = [](std::string why) { return fail(ec::overloaded, std::move(why)); };
  if (leave && leave->node != node && value(leave->begun) + leave_ms > value(now) && !is_back(*leave))
    return refused("node " + leave->node + " is replacing its store");
  if (const auto change = changes.current())
    return refused("node " + change->order.node + " is being changed: " + change->step);
  if (core.members_index() > core.commit_index())
    return refused("a membership change is in progress");
  std::size_t voters = 0, whole = 0;
  std::string lacking;
  for (const auto& member : core.members()) {
    const auto found = known.all().find(member.address);
    const bool here = member.id == core.leader();
    if (!here && member.address != node && found != known.all().end() && found->second.position &&
        found->second.position->joining)
      return refused("node " + member.address + " is waiting to be added");
    if (member.role != raft::member_role::voter)
      continue;
    ++voters;
    if (member.address == node)
      continue;
    const bool linked = here || (found != known.all().end() && found->second.linked && found->second.position &&
                                 !found->second.quarantined);
    if (linked && (here || core.match_index(member.id) >= core.commit_index()))
      ++whole;
    else
      lacking += (lacking.empty() ? "" : ", ") + member.address + (linked ? " lags behind" : " is not linked");
  }
  if (whole < voters / 2 + 1)
    return refused("the cluster cannot spare node " + node + ": " +
                   (lacking.empty() ? "the other nodes would have no quorum" : lacking));
  return {};
}

status replicator::grant_leave(const std::string& node, steady_ms now) {
  auto& s = *state_;
  if (!s.leads() || !s.store->consensus().leads_surely())
    return fail(ec::not_leader, "only the leader can decide whether a node may replace its store");
  const auto& members = s.store->consensus().members();
  const auto standing =
      std::find_if(members.begin(), members.end(), [&](const auto& each) { return each.address == node; });
  if (standing == members.end() || standing->id == s.self())
    return fail(ec::configuration, "node " + node + (standing == members.end() ? " is not in the cluster" : " leads"));
  if (auto good = s.may_spare(node, now); !good)
    return good;
  s.leave = state::leave_of_member{node, standing->id, standing->role, now};
  return {};
}

} // namespace signet::storage
