#include "tools/cli/backup/backup_output.hpp"

#include <iostream>
#include <nlohmann/json.hpp>

namespace signet::cli {

storage::backup_progress progress_on_terminal(const char* doing, const common_flags& common) {
  if (!is_terminal(2) || common.json)
    return nullptr;
  return [doing](std::uint64_t done, std::uint64_t total) {
    std::cerr << "\r" << doing << " " << done << " of " << total << " log records" << (done == total ? "\n" : "")
              << std::flush;
  };
}

std::string head_text(const storage::backup_manifest& what) {
  return to_string(what.index) + ":" + what.head.hex() + " in term " + to_string(what.term);
}

nlohmann::json manifest_json(const storage::backup_manifest& what) {
  return {{"cluster", what.cluster.hex()},
          {"node", what.node},
          {"time_ms", value(what.time)},
          {"restored_ms", value(what.restored)},
          {"index", value(what.index)},
          {"head", what.head.hex()},
          {"term", value(what.term)},
          {"keys", what.holds_keys()},
          {"scope", what.scope().names()},
          {"locked", !what.lock.empty()},
          {"file_bytes", what.size_bytes(storage::backup_part_kind::files)},
          {"files_missing", what.files_missing},
          {"complete", what.files_missing == 0}};
}

std::vector<std::string> ids_of(std::span<const storage::file_row> files) {
  std::vector<std::string> out;
  for (const auto& each : files)
    out.push_back(each.name.id().hex());
  return out;
}

void list_missing_files(std::span<const storage::file_row> files) {
  constexpr std::size_t listed_max = 20;
  for (const auto& each : files.first(std::min(files.size(), listed_max)))
    std::cerr << "  missing file " << each.name.id().hex() << ", " << each.name.size_bytes << " bytes, from "
              << each.name.owner.hex() << "\n";
  if (files.size() > listed_max)
    std::cerr << "  and " << files.size() - listed_max << " more; --json lists all\n";
}

} // namespace signet::cli
