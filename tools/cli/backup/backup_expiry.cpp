#include "tools/cli/backup/backup_expiry.hpp"

#include "storage/backup/log_segment.hpp"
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
    const auto as_cleanup = [](const auto& expired) { return bucket_upload::cleanup{expired}; };
    auto out = upload != nullptr ? upload->clean_up(time)
                                 : storage::delete_backups_before(location, newest.cluster, time).transform(as_cleanup);
    // A cleanup that has failed may have found that another cluster owns the bucket.
    if (!out || !out->problem.empty() || time == wall_ms{})
      return out;
    return storage::backup_target::open(location)
        .and_then([&](const auto& in) { return storage::delete_segments_before(in, newest.cluster, time); })
        .and_then([&] { return out; });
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
