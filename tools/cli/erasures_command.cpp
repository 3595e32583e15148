// signet retention erasures: the list that signet restore --erasures takes.

#include "storage/backup/erasure_list.hpp"
#include "storage/backup/restore_note.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/metadata/running_writer.hpp"
#include "storage/views/read.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <algorithm>

namespace signet::cli {
namespace {

/// The list replaces the previous one, so that of a running node must have every erasure that was acknowledged.
status await_newest_erasures(const storage::environment& store, const std::string& data) {
  constexpr std::chrono::seconds catch_up_timeout{15};
  if (!storage::is_node_running(data))
    return {};
  return ask_commit_index(data).and_then([&](log_index committed) -> status {
    storage::await_applied(store, data, committed, catch_up_timeout);
    if (storage::read_applied(store.read()).index >= committed)
      return {};
    return fail_explained(ec::overloaded,
                          "cannot export the erasure list, because this node has not caught up with its cluster; "
                          "wait, or run the command on another node");
  });
}

/// Includes the erasures that a restore was given and the node has not yet written to its log.
result<storage::erasure_list> collect_erasures(const storage::environment& store, const std::string& data) {
  return storage::read_restore_note(data).map([&](const std::optional<storage::erasure_list>& note) {
    auto list = storage::export_erasures(store);
    if (!note)
      return list;
    for (const auto& pending : note->erasures) {
      const auto is_same = [&](const auto& each) {
        return pending.what == erasure::kind::person ? each.what == pending.what && each.who == pending.who
                                                     : each == pending;
      };
      if (std::ranges::none_of(list.erasures, is_same))
        list.erasures.push_back(pending);
    }
    return list;
  });
}

int print_erasures(const std::string& data, const common_flags& common) {
  storage::exit_on_map_fault(data);
  const auto store = open_store(data, common);
  if (!store)
    return report(store.error(), common);
  if (storage::find_cluster((*store)->read()).value_or(cluster_id{}).is_zero())
    return report({ec::not_found,
                   data + " contains no cluster log yet; use the data directory of a node that has joined the cluster"},
                  common);
  const auto list = await_newest_erasures(**store, data).and_then([&] { return collect_erasures(**store, data); });
  if (!list)
    return report(list.error(), common);
  print(storage::to_json(*list));
  return exit_good;
}

} // namespace

void add_erasures_command(CLI::App& retention, invocation& call) {
  const auto data = std::make_shared<std::string>("signet-data");
  auto* command = retention.add_subcommand(
      "erasures", "Export the erasure list of a running or stopped node, for signet restore --erasures");
  add_data(*command, *data);
  add_key_file(*command, call);
  add_json(*command, call);
  example(*command, "signet retention erasures --data signet-data > erasures.json");
  command->callback(
      [data, &call] { call.code = guarded(call.flags, [&] { return print_erasures(*data, call.flags); }); });
}

} // namespace signet::cli
