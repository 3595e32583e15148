#include "actors/admin/log_upkeep.hpp"

#include "actors/admin/node_status.hpp"
#include "actors/clock/node_clock.hpp"
#include "actors/links/peering.hpp"
#include "messages/actors.hpp"
#include "messages/entries/entries.hpp"
#include "storage/views/read.hpp"
#include "storage/views/vouchers.hpp"

#include <caf/send.hpp>
#include <spdlog/spdlog.h>

namespace signet {

void correct_log_time(const running_node& at) {
  const auto log_time = storage::read_applied(at.store.read()).last_time;
  if (!at.clock.corrects(log_time))
    return;
  if (!query_replica(at).leads_surely)
    return;
  spdlog::warn("log_clock_set node={} back_by_s={}", at.settings.name,
               (value(log_time) - value(at.clock.wall())) / 1'000);
  caf::anon_send(caf::actor_cast<replica_actor>(at.child("replica")),
                 propose_entry{share(clock_set_entry()), true, true});
}

void vouch_for_members(const running_node& at) {
  if (!at.peers)
    return;
  std::vector<std::string> nodes;
  for (const auto& each : at.peers->table())
    nodes.push_back(each.name);
  const auto missing = storage::missing_vouchers(at.store.read(), at.settings.name, at.key, nodes, at.clock.wall());
  if (missing.empty() || !check_ready(at))
    return;
  const auto members = query_replica(at).members;
  for (const auto& each : missing)
    if (std::any_of(members.begin(), members.end(), [&](const auto& one) { return one.node == each.node; }))
      caf::anon_send(caf::actor_cast<replica_actor>(at.child("replica")),
                     propose_entry{share(node_vouched_entry(each)), false, true});
}

} // namespace signet
