// signet compact: the store of a stopped node in a new file, which has no free pages, and keys for its rows.

#include "storage/lmdb/map_fault.hpp"
#include "storage/setup/encryption.hpp"
#include "storage/tables/tables.hpp"
#include "storage/upkeep/rewriting.hpp"
#include "storage/views/level.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/unlocking.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {
namespace {

/// Before that the release before must be able to open it again.
result<bool> has_risen(const storage::rewriting_options& of) {
  return storage::environment::open({.directory = of.data, .read_only = true, .encrypted_by = of.from}, storage::all_tables())
    .map([](const auto& store) { return storage::find_level(store->read()) > level_first; });
}

int compact(const std::filesystem::path& data, const common_flags& common) {
  storage::exit_on_map_fault(data);
  const auto unlocked = may_change(data).and_then([&] { return unlock_data(data, common); });
  if (!unlocked)
    return report(unlocked.error(), common);
  storage::rewriting_options how{.data = data, .from = unlocked->key, .to = unlocked->key, .progress = rewriting_progress(common)};
  const auto risen = has_risen(how);
  if (!risen)
    return report(risen.error(), common);
  how.adds_row_keys = *risen;
  const auto before = std::filesystem::file_size(data / "data.mdb");
  if (const auto done = storage::rewrite_store(how); !done)
    return report(done.error().code == ec::locked ? error{ec::locked, "stop this node first; the others of a cluster serve meanwhile"} : done.error(), common);
  const auto after = std::filesystem::file_size(data / "data.mdb");
  if (common.json)
    print({{"before_bytes", before}, {"after_bytes", after}});
  else
    std::cout << paint(colour::green, "compacted") << "  from " << (before >> 20) << " MiB to " << (after >> 20) << " MiB\nnext:  start the node\n";
  if (!*risen)
    std::cerr << "signet: not all nodes have run this release yet. If contents shall leave no trace here, compact again when they have\n";
  return exit_good;
}

} // namespace

void add_compact_command(CLI::App& app, invocation& call) {
  const auto data = std::make_shared<std::string>("signet-data");
  auto* command = app.add_subcommand("compact", "give the free space in the store of a stopped node back to the disk; broken off, the old store stands");
  command->add_option("--data", *data, "the node's data directory")->capture_default_str()->option_text("DIR");
  add_key_file(*command, call);
  add_json(*command, call);
  example(*command, "signet compact --data signet-data");
  command->callback([data, &call] { call.code = compact(*data, call.flags); });
}

} // namespace signet::cli
