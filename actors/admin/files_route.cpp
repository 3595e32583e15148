#include "actors/admin/files_route.hpp"

#include "actors/clock/node_clock.hpp"
#include "actors/files/files.hpp"
#include "actors/files/keeper.hpp"
#include "actors/listeners/front_door.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/util/json_input.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/views/files.hpp"
#include "storage/views/level.hpp"

#include <nlohmann/json.hpp>

namespace signet {
namespace {

nlohmann::json describe_files(const storage::file_set& files) {
  auto named = nlohmann::json::array();
  for (const auto& each : files.named)
    named.push_back({{"file", each.id().hex()}, {"owner", each.owner.hex()}, {"size_bytes", each.size_bytes}});
  return {{"count", files.count}, {"files", std::move(named)}, {"token", files.token()}};
}

storage::file_set without_copy(const storage::file_census& census) { return census.where(&storage::node_set::empty); }

nlohmann::json describe_census(const storage::file_census& census, const raft::configuration& members) {
  nlohmann::json out{{"done", true},
                     {"files", census.where([](const auto&) { return true; }).count},
                     {"nodes", nlohmann::json::array()},
                     {"without_majority", describe_files(census.without_majority(members))},
                     {"without_copy", describe_files(without_copy(census))}};
  for (const auto& node : census.asked)
    out["nodes"].push_back(
        {{"node", node},
         {"answered", !census.silent.contains(node)},
         {"verified", census.where([&](const storage::node_set& holders) { return holders.contains(node); }).count}});
  return out;
}

result<std::string> accept_loss(const running_node& at, const storage::file_census& census, const std::string& token) {
  const auto lost = without_copy(census);
  if (!census.silent.empty())
    return fail(ec::unavailable,
                "node " + *census.silent.begin() +
                    " does not answer and may have copies. Start it, or remove it: signet cluster remove");
  if (lost.count == 0 || token != lost.token())
    return fail(ec::not_found,
                "this token does not name the files that have no copy now. Run signet cluster files again");
  const auto replica = caf::actor_cast<replica_actor>(at.child("replica"));
  if (!replica || storage::find_level(at.store.read()) < storage::level_of_copies)
    return fail(ec::wrong_format, "recording a loss needs all nodes at this release; finish the upgrade");
  for (const auto& each : lost.named)
    if (const auto applied =
            propose_and_wait(at.system, replica, file_changed_entry({file_change::kind::lost, each}), true);
        !applied)
      return tl::make_unexpected(applied.error());
  return nlohmann::json{{"done", true}, {"recorded", lost.named.size()}, {"remaining", lost.count - lost.named.size()}}
      .dump();
}

result<std::string> repair_files(const running_node& at, const std::vector<std::string>& ids) {
  for (const auto& each : ids)
    at.files.post([id = digest::parse(each).value_or(digest{})](file_keeper& keeper, file_lender&) {
      if (const auto row = storage::find_file(keeper.ports().disk.read(), id))
        keeper.repair(*row, "a backup could not read it");
    });
  return nlohmann::json{{"can_fetch", at.peers != nullptr}}.dump();
}

} // namespace

result<std::string> handle_files(const running_node& at, const std::string& request) try {
  const auto asked = parse_json(request);
  const auto what = asked.value("do", "");
  if (what == "repair")
    return repair_files(at, asked.at("files").get<std::vector<std::string>>());
  if (what != "census" && what != "accept-loss")
    return fail(ec::configuration, "there are census, accept-loss and repair");
  const auto members = storage::find_members(at.store.read());
  if (!members || at.door.joining)
    return fail(ec::configuration, "this node is not a member yet; ask a node of the cluster");
  const auto now = at.clock.steady(), since = std::min(now, steady_ms{asked.value("since", value(now))});
  const auto found = at.files.census.ask(since, now);
  at.files.wake();
  if (!found.census)
    return nlohmann::json{{"done", false}, {"since", value(since)}, {"files_done", found.files_done}}.dump();
  return what == "census" ? describe_census(*found.census, members->members).dump()
                          : accept_loss(at, *found.census, asked.value("token", ""));
} catch (const nlohmann::json::exception&) {
  return fail(ec::configuration, "the request is not a JSON object with the fields of its command");
}

} // namespace signet
