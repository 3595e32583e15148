#include "storage/backup/old_backups.hpp"

#include "storage/retention/erasure.hpp"

namespace signet::storage {

result<std::uint32_t> read_backup_ttl_s(const std::filesystem::path& data,
                                        std::shared_ptr<const data_key> encrypted_by) {
  return environment::open({.directory = data, .read_only = true, .encrypted_by = std::move(encrypted_by)},
                           all_tables())
      .map([](const auto& store) { return read_retention(store->read()).rules.backups; });
}

result<std::vector<std::string>> delete_backups_before(const std::filesystem::path& directory,
                                                       const cluster_id& cluster, wall_ms time) {
  std::vector<std::string> out;
  std::error_code failed;
  for (const auto& each : std::filesystem::directory_iterator{directory, failed}) {
    const auto name = each.path().filename().string();
    if (!name.starts_with("signet-") || !(name.ends_with("Z.backup") || name.ends_with("Z-incomplete.backup")))
      continue;
    const auto backup = backup_reader::open(each.path());
    if (!backup || backup->manifest().cluster != cluster || backup->manifest().time >= time)
      continue;
    if (!std::filesystem::remove(each.path(), failed))
      return fail(ec::io, "delete " + each.path().string() + ": " + failed.message());
    out.push_back(name);
  }
  if (failed)
    return fail(ec::io, "read " + directory.string() + ": " + failed.message());
  return out;
}

} // namespace signet::storage
