// At which level the log is, who reads it, and how members are.

#include "storage/cluster/state.hpp"

#include <algorithm>

namespace signet::storage {

std::uint32_t replicator::state::level_wanted() const { return std::max(store->level_in_log(), level_proposed); }

bool replicator::state::may_get_log(const std::string& node) const {
  const auto found = known.all().find(node);
  return found != known.all().end() && found->second.reads >= level_wanted();
}

bool replicator::state::refuses_link(const std::string& node, const peer::frame& what, steady_ms now,
                                     replicator_turn& out) {
  const auto* said = std::get_if<peer::position>(&what.body);
  const auto reads = said != nullptr ? said->reads : known[node].reads;
  const auto level_min = options.store.first_entries.level_min;
  if (reads == 0 || reads >= level_min)
    return false;
  if (said != nullptr) {
    forget_link(node, now);
    known[node].reads = reads;
    alarm(out, "node " + node + " runs an older release, which supports cluster feature levels up to " +
                   std::to_string(reads) + ", and this node needs " + std::to_string(level_min) +
                   ": its link is refused. Next: install the release of this node there");
  }
  return true;
}

/// Only between two changes of the members, and in the turn that appends it: so whoever is a member then has been
/// asked.
void replicator::state::raise_level(replicator_turn& out) {
  const auto& core = store->consensus();
  if (!leads()) // a leader whose followers cannot read its log never commits, and must still name them
    return;
  for (const auto& [node, each] : known.all())
    if (each.linked && each.reads != 0 && each.reads < level_wanted())
      alarm(out, "node " + node + " runs an older release, which supports cluster feature levels up to " +
                     std::to_string(each.reads) + ", and this cluster is at " + std::to_string(level_wanted()) +
                     ": replication to it is suspended. Next: install the release of the other nodes there");
  if (!core.leads_surely() || level_wanted() >= options.reads || core.members_index() > store->applied())
    return;
  auto all_read = options.reads;
  for (const auto& member : core.members())
    if (member.id != self()) {
      const auto found = known.all().find(member.address);
      all_read = std::min(all_read, found != known.all().end() && found->second.linked ? found->second.reads : 0);
    }
  if (all_read <= level_wanted())
    return;
  if (const auto ticket = store->propose(level_raised_entry(all_read), true)) {
    level_proposed = all_read;
    level_ticket = *ticket;
  }
}

void replicator::state::tell_vitals(steady_ms now, replicator_turn& out) {
  if (store->joining())
    return;
  const peer::vitals here{value(machine_clock) != 0 ? machine_clock : wall, store->room(), wall,
                          store->base_snapshot().standing, store->base_snapshot().digested};
  // The leader must know of a disk that is full before the next second.
  if (vitals_told && *vitals_told + tell_vitals_every_ms > now && here.room == told_vitals.room &&
      here.digested == told_vitals.digested)
    return;
  vitals_told = now;
  told_vitals = here;
  for (const auto& [node, each] : known.all())
    if (each.linked && each.reads != 0)
      send(out, node, {}, here);
}

} // namespace signet::storage
