// signet retention erasures: the list that signet restore --erasures takes.

#include "storage/lmdb/map_fault.hpp"
#include "tools/cli/backup/erasure_export.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

namespace signet::cli {
namespace {

int print_erasures(const std::string& data, const common_flags& common) {
  storage::exit_on_map_fault(data);
  const auto store = open_store(data, common);
  if (!store)
    return report(store.error(), common);
  const auto list = export_current_erasures(**store, data);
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
