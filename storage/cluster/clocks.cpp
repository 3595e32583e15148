// What the voters tell each other of their clocks.

#include "storage/cluster/state.hpp"

#include <algorithm>

namespace signet::storage {

namespace {
/// Some frames may be lost or late.
constexpr std::uint64_t heard_lately_ms = 10'000;
} // namespace

void replicator::machine_shows(wall_ms clock) { state_->machine_clock = clock; }

voters_clocks replicator::clocks(steady_ms now) const {
  const auto& s = *state_;
  voters_clocks out;
  if (joining())
    return out;
  for (const auto& member : consensus().members()) {
    if (member.role != raft::member_role::voter || member.id == s.self())
      continue;
    ++out.all;
    const auto found = s.known.all().find(member.address);
    if (found == s.known.all().end() || !found->second.vitals)
      continue;
    const auto& said = *found->second.vitals;
    const auto age = value(now) - std::min(value(now), value(found->second.vitals_at));
    if (age <= heard_lately_ms)
      out.others.push_back({member.address, wall_ms{value(said.clock) + age}, wall_ms{value(said.judged) + age}});
  }
  return out;
}

} // namespace signet::storage
