// The leader makes a cut the snapshot when every member has computed the same digest for it. So each of them has
// applied it durably, and nobody will need what goes. A member that is away holds this up until it is back or removed.
#include "messages/util/hooks.hpp"
#include "storage/cluster/state.hpp"

namespace signet::storage {

const snapshot_mark* replicator::state::digested_by(const std::string& node) const {
  const auto found = known.all().find(node);
  const auto* told =
      node == options.node ? &store->base_snapshot().digested
      : found != known.all().end() && found->second.vitals && found->second.position && !found->second.position->joining
          ? &found->second.vitals->digested
          : nullptr;
  return told != nullptr && told->index == store->base_snapshot().cut ? told : nullptr;
}

std::vector<snapshot_holder> replicator::state::who_holds_snapshot() const {
  using why = snapshot_holder::reason;
  std::vector<snapshot_holder> out;
  if (value(store->base_snapshot().cut) == 0)
    return out;
  const auto& members = store->consensus().members();
  for (const auto& member : members) {
    const auto* told = digested_by(member.address);
    const auto is_odd = [&](digest snapshot_mark::*part) {
      int lead = 0;
      for (const auto& each : members)
        if (const auto* other = digested_by(each.address))
          lead += other->*part == told->*part ? 1 : -1;
      return lead <= 0;
    };
    if (told == nullptr)
      out.push_back(
          {member.address, member.id == self() || known.linked(member.address) ? why::digests_found : why::away});
    else if (is_odd(&snapshot_mark::rows))
      out.push_back({member.address, why::other_rows});
    else if (is_odd(&snapshot_mark::contents))
      out.push_back({member.address, why::other_contents});
  }
  return out;
}

/// Only between two changes of the members: who is added behind this entry is given the new snapshot.
void replicator::state::advance_snapshot(steady_ms now, replicator_turn& out) {
  using why = snapshot_holder::reason;
  const auto& core = store->consensus();
  const auto cut = store->base_snapshot().cut;
  if (value(cut) == 0 || !core.leads_surely() || core.members_index() > store->applied() ||
      (settled_cut == cut && settled_in == core.current_term()))
    return;
  auto holders = who_holds_snapshot();
  if (SIGNET_BUG("BEGIN_UNASKED"))
    std::erase_if(holders, [](const snapshot_holder& each) { return each.why == why::away; });
  if (std::ranges::any_of(holders, [](const snapshot_holder& each) { return each.why <= why::digests_found; }))
    return;
  if (const auto odd = std::ranges::find(holders, why::other_rows, &snapshot_holder::why); odd != holders.end())
    return alarm(
        out, "node " + odd->node + " had a different state at log index " + to_string(cut) +
                 " than the other nodes: pruning is suspended. Next: stop it, run signet verify, then signet recover");
  const bool agreed = holders.empty() || SIGNET_BUG("CONTENTS_UNASKED");
  if (!agreed && now < next_cut)
    return;
  const auto ticket = store->propose(
      retention_entry({.what = agreed ? retention_command::kind::base_snapshot : retention_command::kind::cut,
                       .mark = store->base_snapshot().digested}),
      true);
  if (!ticket)
    return;
  snapshot_ticket = *ticket;
  settled_cut = cut;
  settled_in = core.current_term();
  cuts_in_vain = agreed ? 0 : std::min<std::uint64_t>(cuts_in_vain + 1, 18);
  next_cut = now + (std::uint64_t{250} << cuts_in_vain);
}

} // namespace signet::storage
