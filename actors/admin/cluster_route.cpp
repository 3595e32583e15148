#include "actors/admin/cluster_route.hpp"

#include "actors/links/peering.hpp"
#include "actors/replica/operator_desk.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/actors.hpp"
#include "messages/util/json_input.hpp"

#include <caf/scoped_actor.hpp>

namespace signet {
namespace {

constexpr std::chrono::seconds cluster_request_timeout{8};

/// Edits the JSON in place: the leader may run another release, and its fields must arrive as it sent them.
std::string with_zones(const running_node& at, const std::string& answer) {
  auto state = parse_json(answer);
  if (!state.contains("members"))
    return answer;
  std::map<std::string, std::string> zones;
  for (const auto& each : at.peers ? at.peers->table() : at.settings.nodes)
    zones.emplace(each.name, each.zone);
  for (auto& each : state["members"])
    each["zone"] = zones[read_json<admin::cluster::member>(each).node];
  write_json(state, zones_of(read_json<admin::cluster::state>(state).members, zones));
  return state.dump();
}

} // namespace

result<std::string> handle_cluster(const running_node& at, const std::string& body) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!replica)
    return fail(ec::internal, "the replica does not run");
  caf::scoped_actor self(at.system);
  result<std::string> out = fail(ec::unknown_outcome, "the replica did not answer in time");
  self->request(replica, cluster_request_timeout, operator_asked{body})
      .receive([&](const std::string& answer) { out = with_zones(at, answer); },
               [&](const caf::error& why) { out = tl::make_unexpected(from_caf(why)); });
  return out;
}

} // namespace signet
