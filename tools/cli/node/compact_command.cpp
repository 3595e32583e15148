// signet compact: the store of a node in a new file, which has no free pages, and keys for its rows.

#include "messages/admin/cluster.hpp"
#include "storage/compaction/rewriting.hpp"
#include "storage/lmdb/map_fault.hpp"
#include "storage/lmdb/store_files.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/tables/tables.hpp"
#include "storage/views/level.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

namespace signet::cli {
namespace {

/// Stored data: a store of 0.1.0 keeps format 2, which has no row keys, until its feature level rises.
result<bool> is_upgraded(const storage::rewriting_options& of) {
  return storage::environment::open({.directory = of.data, .read_only = true, .encrypted_by = of.from},
                                    storage::all_tables())
      .transform([](const auto& store) { return storage::find_level(store->read()) > level_first; });
}

status compact_at_rest(const std::filesystem::path& data, const common_flags& common) {
  storage::exit_on_map_fault(data);
  return may_change(data)
      .and_then([&] { return unlock_data(data, common); })
      .and_then([&](const unlocked_data& unlocked) {
        storage::rewriting_options how{
            .data = data, .from = unlocked.key, .to = unlocked.key, .progress = rewriting_progress(common)};
        return is_upgraded(how).and_then([&](bool upgraded) {
          how.adds_row_keys = upgraded;
          if (!upgraded)
            std::cerr << "signet: this store has not been upgraded yet. Start the cluster and compact again, so that "
                         "deleted contents leave no trace in this store\n";
          return storage::rewrite_store(how);
        });
      });
}

/// The node does it, also if this command ends.
status wait_for_node(const std::string& data, result<node_answer<admin::cluster::compaction>> said,
                     const common_flags& common) {
  const auto progress = rewriting_progress(common);
  while (said && said->runs) {
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
    said = ask_node(data, admin::cluster::compacting);
    if (said && progress && said->rows > 0)
      progress(said->rows_done, said->rows);
  }
  if (said && said->rows == 0)
    return fail(ec::unknown_outcome,
                "the node has restarted or has not joined the cluster yet; its store is intact. Run the command again");
  return said.transform([](const auto&) {});
}

/// The old file holds the keys of its rows until the node has overwritten it, which waits for processes that still read
/// it.
void wait_for_shredding(const std::string& data) {
  constexpr int polls_max = 100;
  for (int polls = 0; storage::has_replaced_file(data); ++polls) {
    if (polls == polls_max)
      return void(std::cerr << "signet: the old data file is not overwritten and released yet; the node does that, and "
                               "signet status names it until then\n");
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }
}

int compact(const std::string& data, const common_flags& common) {
  std::error_code absent;
  const auto size = [&] { return std::filesystem::file_size(std::filesystem::path{data} / "data.mdb", absent); };
  const auto before = size();
  const auto said = ask_node(data, admin::cluster::compact);
  const bool runs = said || said.error().code != ec::not_found;
  if (const auto done = runs ? wait_for_node(data, said, common) : compact_at_rest(data, common); !done)
    return report(done.error(), common);
  wait_for_shredding(data);
  if (common.json)
    print({{"before_bytes", before}, {"after_bytes", size()}});
  else
    std::cout << paint(colour::green, "compacted") << "  from " << (before >> 20) << " MiB to " << (size() >> 20)
              << " MiB\n"
              << (runs ? "" : "next:  start the node\n");
  return exit_good;
}

} // namespace

void add_compact_command(CLI::App& app, invocation& call) {
  const auto data = std::make_shared<std::string>("signet-data");
  auto* command = app.add_subcommand(
      "compact", "Shrink the store of a running or stopped node; if interrupted, the old store is left unchanged");
  add_data(*command, *data);
  add_key_file(*command, call);
  add_json(*command, call);
  example(*command, "signet compact --data signet-data");
  command->callback([data, &call] { call.code = compact(*data, call.flags); });
}

} // namespace signet::cli
