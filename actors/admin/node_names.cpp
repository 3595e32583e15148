#include "actors/admin/node_names.hpp"

#include "storage/log/event_log.hpp"
#include "storage/metadata/rows.hpp"

#include <algorithm>
#include <set>

namespace signet {
namespace {

/// Bounds the search, so that the answer arrives well within the timeout of an admin request.
constexpr std::uint64_t searched_records_max = 100'000;

bool is_configuration_with(const storage::read_txn& txn, log_index index, const std::string& node) {
  const auto record = storage::event_log::find(txn, index);
  if (!record || record->type != static_cast<std::uint8_t>(raft::entry_type::change))
    return false;
  const auto members = raft::decode_configuration(record->payload);
  return members && std::ranges::any_of(*members, [&](const auto& each) { return each.address == node; });
}

} // namespace

status check_node_name(const std::string& node, const std::vector<cluster_node>& table,
                       const admin::cluster::state& cluster) {
  std::set<std::string> known{cluster.waiting_to_join.begin(), cluster.waiting_to_join.end()};
  for (const auto& each : table)
    known.insert(each.name);
  for (const auto& each : cluster.members)
    known.insert(each.node);
  for (const auto& each : cluster.orders)
    known.insert(each.node);
  if (known.contains(node) || std::ranges::any_of(cluster.ended, [&](const auto& each) { return each.node == node; }))
    return {};
  std::string names;
  for (const auto& each : known)
    names += (names.empty() ? "" : ", ") + each;
  return fail(ec::configuration,
              "unknown node \"" + node + "\"; the known nodes are " + names +
                  ". Use a name from a section [nodes.NAME] of cluster.conf, which must be the same on every node");
}

bool was_member(const storage::read_txn& txn, const std::string& node) {
  const auto latest = storage::find_members(txn);
  const std::uint64_t last = latest ? value(latest->index) : 0;
  for (std::uint64_t step = 0; step < std::min(last, searched_records_max); ++step)
    if (is_configuration_with(txn, log_index{last - step}, node) ||
        is_configuration_with(txn, log_index{step + 1}, node))
      return true;
  return false;
}

} // namespace signet
