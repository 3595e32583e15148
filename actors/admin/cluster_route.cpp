#include "actors/admin/cluster_route.hpp"

#include "actors/admin/live_settings.hpp"
#include "actors/admin/node_names.hpp"
#include "actors/links/peering.hpp"
#include "actors/replica/operator_desk.hpp"
#include "actors/supervision/guard.hpp"
#include "messages/actors.hpp"
#include "messages/admin/dispatcher.hpp"
#include "messages/util/json_input.hpp"

#include <caf/scoped_actor.hpp>

namespace signet {
namespace {

constexpr std::chrono::seconds cluster_request_timeout{8};

std::vector<cluster_node> node_table_of(const running_node& at) {
  return at.peers ? at.peers->table() : at.settings.nodes;
}

/// Edits the JSON in place: the leader may run another release, and its fields must arrive as it sent them.
std::string with_zones(const running_node& at, const std::string& answer) {
  auto state = parse_json(answer);
  if (!state.contains("members"))
    return answer;
  std::map<std::string, std::string> zones;
  for (const auto& each : node_table_of(at))
    zones.emplace(each.name, each.zone);
  for (auto& each : state["members"])
    each["zone"] = zones[read_json<admin::cluster::member>(each).node];
  write_json(state, zones_of(read_json<admin::cluster::state>(state), zones));
  return state.dump();
}

result<std::string> ask_cluster(const running_node& at, const std::string& body) {
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!replica)
    return fail(ec::internal, "the replica is not running; check the node's log");
  caf::scoped_actor self(at.system);
  result<std::string> out = fail(ec::unknown_outcome, "the replica did not answer in time");
  self->request(replica, cluster_request_timeout, operator_asked{body})
      .receive([&](const std::string& answer) { out = with_zones(at, answer); },
               [&](const caf::error& why) { out = std::unexpected(from_caf(why)); });
  return out;
}

/// Passes whatever it cannot decide: the replica reports a malformed request or a missing leader itself.
status refuse_unknown_node(const running_node& at, const std::string& body) {
  namespace api = admin::cluster;
  const admin::dispatcher request{body};
  const auto& action = request.action();
  if (action != api::add.action && action != api::promote.action && action != api::remove.action &&
      action != api::transfer.action)
    return {};
  const auto asked = request.read<api::node_request>();
  if (!asked || asked->node.empty() || check_node_name(asked->node, node_table_of(at), {}))
    return {};
  if (action == api::remove.action && was_member(at.store.read(), asked->node))
    return {};
  const auto answer = ask_cluster(at, R"({"do":"status"})");
  if (!answer)
    return {};
  const auto cluster = read_json_text<api::state>(*answer);
  if (cluster.stale || cluster.joining)
    return {};
  at.live.follow_files(); // the node may have been added to cluster.conf a moment ago
  return check_node_name(asked->node, node_table_of(at), cluster);
}

} // namespace

result<std::string> handle_cluster(const running_node& at, const std::string& body) {
  return refuse_unknown_node(at, body).and_then([&] { return ask_cluster(at, body); });
}

} // namespace signet
