#include "storage/backup/old_backups.hpp"

#include "messages/util/descriptor.hpp"
#include "storage/retention/erasure.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

namespace signet::storage {
namespace {

/// A killed backup leaves a file with contents but no manifest. A backup that is still running holds its lock.
bool was_abandoned_before(const std::filesystem::path& partial, wall_ms time) {
  const descriptor file{::open(partial.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)};
  struct stat about {};
  return file && ::fstat(file.get(), &about) == 0 && S_ISREG(about.st_mode) &&
         about.st_mtime < static_cast<std::int64_t>(value(time) / 1'000) && ::flock(file.get(), LOCK_SH | LOCK_NB) == 0;
}

result<expired_backups> find_expired(const std::filesystem::path& directory, const cluster_id& cluster, wall_ms time) {
  expired_backups out;
  std::map<std::pair<wall_ms, std::string>, backup_manifest, std::greater<>> newest_first;
  std::error_code failed;
  for (const auto& each : std::filesystem::directory_iterator{directory, failed}) {
    const auto name = each.path().filename().string();
    if (name.starts_with("signet-") && name.ends_with("Z.backup.partial") && was_abandoned_before(each.path(), time))
      out.deleted.push_back(name);
    else if (is_timestamped_backup(name))
      if (const auto backup = backup_reader::open(each.path()); backup && backup->manifest().cluster == cluster)
        newest_first[{backup->manifest().time, name}] = backup->manifest();
  }
  if (failed)
    return fail(ec::io, "read " + directory.string() + ": " + failed.message());
  replacement_check newer;
  for (const auto& [key, manifest] : newest_first)
    if (const bool is_covered = newer.add(manifest.scope(), manifest.files_missing == 0); manifest.time < time)
      (is_covered ? out.deleted : out.kept).push_back(key.second);
  return out;
}

} // namespace

result<std::uint32_t> read_backup_ttl_s(const std::filesystem::path& data,
                                        std::shared_ptr<const data_key> encrypted_by) {
  return environment::open({.directory = data, .read_only = true, .encrypted_by = std::move(encrypted_by)},
                           all_tables())
      .transform([](const auto& store) { return read_retention(store->read()).rules.backups; });
}

bool is_timestamped_backup(std::string_view name) {
  return name.starts_with("signet-") && (name.ends_with("Z.backup") || name.ends_with("Z-incomplete.backup"));
}

result<expired_backups> delete_backups_before(const std::filesystem::path& directory, const cluster_id& cluster,
                                              wall_ms time) {
  return find_expired(directory, cluster, time)
      .and_then([&](const expired_backups& expired) -> result<expired_backups> {
        for (const auto& name : expired.deleted)
          if (std::error_code failed; !std::filesystem::remove(directory / name, failed))
            return fail(ec::io, "delete " + (directory / name).string() + ": " + failed.message());
        return expired;
      });
}

} // namespace signet::storage
