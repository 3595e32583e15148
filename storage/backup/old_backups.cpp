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

bool has_expired(const std::filesystem::path& file, const cluster_id& cluster, wall_ms time) {
  const auto name = file.filename().string();
  if (!name.starts_with("signet-"))
    return false;
  if (name.ends_with("Z.backup.partial"))
    return was_abandoned_before(file, time);
  if (!name.ends_with("Z.backup") && !name.ends_with("Z-incomplete.backup"))
    return false;
  const auto backup = backup_reader::open(file);
  return backup && backup->manifest().cluster == cluster && backup->manifest().time < time;
}

} // namespace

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
    if (!has_expired(each.path(), cluster, time))
      continue;
    if (!std::filesystem::remove(each.path(), failed))
      return fail(ec::io, "delete " + each.path().string() + ": " + failed.message());
    out.push_back(each.path().filename().string());
  }
  if (failed)
    return fail(ec::io, "read " + directory.string() + ": " + failed.message());
  return out;
}

} // namespace signet::storage
