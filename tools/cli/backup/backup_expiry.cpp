#include "tools/cli/backup/backup_expiry.hpp"

#include "storage/backup/backup_target.hpp"
#include "storage/backup/old_backups.hpp"
#include "tools/cli/ask_node.hpp"
#include "tools/cli/client_library.hpp"

namespace signet::cli {
namespace {

/// By the time that the node is sure of. With a wrong clock, or without a node, no backup expires.
result<wall_ms> expiry_time(const std::string& data, const storage::backup_manifest& newest, std::uint64_t life_ms) {
  if (life_ms == 0)
    return wall_ms{};
  return ask_node(data, admin::retention::show).transform([&](const admin::retention::state& said) {
    const auto now = std::min(said.sure_ms, value(newest.time));
    return wall_ms{now - std::min(now, life_ms)};
  });
}

} // namespace

bucket_upload::cleanup expire_backups(const std::string& location, const std::string& data, bucket_upload* upload,
                                      const storage::backup_manifest& newest, std::uint64_t life_ms) {
  if (upload == nullptr && (life_ms == 0 || !storage::is_backup_target(location)))
    return {};
  const auto done = expiry_time(data, newest, life_ms).and_then([&](wall_ms time) -> result<bucket_upload::cleanup> {
    if (upload != nullptr)
      return upload->clean_up(time);
    return storage::delete_backups_before(location, newest.cluster, time).transform([](const auto& expired) {
      return bucket_upload::cleanup{expired};
    });
  });
  if (!done) {
    print_warning("the backup succeeded, but older ones were not deleted: " + render(done.error()));
    return {{}, render(done.error())};
  }
  for (const auto& name : done->expired.kept)
    print_warning("warning: " + name +
                  " has expired, but is kept until a newer backup has its files, keys and cluster secret");
  return *done;
}

} // namespace signet::cli
