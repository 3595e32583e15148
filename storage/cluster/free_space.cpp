// Whose disk has room, and what follows from it for the leader.

#include "storage/cluster/state.hpp"

#include <algorithm>

namespace signet::storage {

namespace {
/// A transfer that has not come about is tried again.
constexpr std::uint64_t hand_over_again_ms = 5'000;
} // namespace

std::string_view name(peer::room x) {
  switch (x) {
    case peer::room::fine: return "fine";
    case peer::room::low:
    case peer::room::scarce: return "low";
    case peer::room::full: return "full";
  }
  return "?";
}

/// Who has told nothing, because it has just been linked, counts as fine.
peer::room replicator::state::free_space_of(const std::string& node) const {
  if (node == options.node)
    return store->room();
  const auto found = known.all().find(node);
  return found != known.all().end() && found->second.vitals ? found->second.vitals->room : peer::room::fine;
}

void replicator::state::assess_free_space(steady_ms now, replicator_turn& out) {
  const auto& core = store->consensus();
  if (!leads()) {
    low_space_nodes.clear();
    return;
  }
  struct voter {
    peer::room room;
    const raft::member* who;
  };
  std::vector<voter> linked;
  std::size_t voters = 0;
  for (const auto& member : core.members()) {
    const bool here = member.id == core.leader();
    const auto room = free_space_of(member.address);
    if (here || known.linked(member.address))
      note_free_space(member.address, room, out);
    if (member.role != raft::member_role::voter)
      continue;
    ++voters;
    if (here || known.linked(member.address))
      linked.push_back({room, &member});
  }
  std::sort(linked.begin(), linked.end(), [](const voter& a, const voter& b) { return a.room < b.room; });

  majority_free_space found{voters > 1, peer::room::fine, {}};
  // Who is not linked keeps nothing now, and may come back full: it is not counted on. Without a majority room is not
  // the matter.
  if (const auto needed = voters / 2 + 1; voters > 1 && linked.size() >= needed)
    found.room = linked[needed - 1].room;
  if (found.room != peer::room::fine)
    for (const auto& each : linked)
      if (each.room != peer::room::fine)
        found.short_of += (found.short_of.empty() ? "the disk of node " : ", of node ") + each.who->address + " is " +
                          (each.room == peer::room::full ? "full" : "nearly full");
  store->note_majority(std::move(found));

  // One full node must not stop the others: whoever has room leads.
  if (voters <= 1 || !core.leads_surely() || store->room() == peer::room::fine ||
      (handed_over && value(*handed_over) + hand_over_again_ms > value(now)))
    return;
  const voter* next = nullptr;
  for (const auto& each : linked)
    if (each.room == peer::room::fine && each.who->id != core.leader() &&
        (next == nullptr || core.match_index(each.who->id) > core.match_index(next->who->id)))
      next = &each;
  if (next == nullptr)
    return;
  handed_over = now;
  (void)store->hand_over(next->who->id, now); // refused for now: tried again
}

void replicator::state::note_free_space(const std::string& node, peer::room room, replicator_turn& out) {
  auto& before = low_space_nodes[node];
  if (room > before)
    out.alarms.push_back("the disk or the map of node " + node +
                         (room == peer::room::full
                              ? " is full: it accepts no new entries, and catches up once space is free"
                              : " is nearly full") +
                         ". Next: free some disk space there, or raise storage.map_bytes and restart it");
  before = room;
}

} // namespace signet::storage
