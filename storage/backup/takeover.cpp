#include "storage/backup/takeover.hpp"

#include "storage/backup/bucket_run.hpp"
#include "storage/file_bucket/prefix_owner.hpp"

namespace signet::storage {
namespace {

constexpr std::int64_t recent_write_s = 300;

/// The epoch in which `who` owns the prefix and can go on using it, or else 0.
result<std::uint64_t> usable_epoch(s3::client& bucket, const s3::claimant& who, const logged_claim& logged) {
  const auto epoch = confirm_ownership(bucket, who, {});
  if (!epoch)
    return epoch.error().code == ec::not_authorized ? result<std::uint64_t>{0} : epoch;
  return *epoch > logged.epoch || (*epoch == logged.epoch && logged.is_current) ? *epoch : 0;
}

result<bool> has_unfinished_run(s3::client& bucket) {
  return bucket.list(std::string{marker_directory}).transform([](const std::vector<s3::listed_object>& markers) {
    return std::ranges::any_of(
        markers, [](const s3::listed_object& each) { return is_run_name(each.name.substr(marker_directory.size())); });
  });
}

/// Both times are the server's. Files need not be listed, because their owner renews its mark while it runs.
result<std::int64_t> seconds_since_last_write(s3::client& bucket) {
  wall_ms newest{};
  for (const auto& directory :
       {std::string{s3::owner_directory}, std::string{heads_directory}, std::string{marker_directory},
        directory_of(bucket_series::backups), directory_of(bucket_series::archives), std::string{"log/"}}) {
    const auto listed = bucket.list(directory);
    if (!listed)
      return std::unexpected(listed.error());
    for (const auto& each : *listed)
      newest = std::max(newest, each.modified);
  }
  const auto by_own_clock_s = static_cast<std::int64_t>(value(system_clock().wall()) - value(newest)) / 1'000;
  return std::max<std::int64_t>(0, by_own_clock_s + bucket.clock_skew().value_or(std::chrono::seconds{}).count());
}

status check_owner_is_idle(s3::client& bucket, const s3::claimant& who) {
  const auto found = s3::read_owner(bucket);
  if (!found || !*found || (*found)->owner.cluster != who.self.cluster) // s3::take_over() refuses another cluster
    return found.transform([](const auto&) {});
  return seconds_since_last_write(bucket).and_then([&](std::int64_t age_s) -> status {
    if (age_s >= recent_write_s)
      return {};
    return fail(ec::configuration,
                "the owner of " + bucket.where().url_of() + " wrote there " + std::to_string(age_s) +
                    " s ago and may still be running; nothing was changed. A takeover stops its uploads and backups "
                    "and can delete its files, so never take over from a trial restore. If the owner has stopped for "
                    "good, repeat this command in " +
                    std::to_string(recent_write_s - age_s) + " s, or add --yes to skip this check");
  });
}

} // namespace

result<std::optional<std::int64_t>> find_owner_idle_s(s3::client& bucket) {
  return s3::read_owner(bucket).and_then([&](const auto& owner) -> result<std::optional<std::int64_t>> {
    if (!owner)
      return std::nullopt;
    return seconds_since_last_write(bucket);
  });
}

result<takeover_result> take_over_prefix(s3::client& bucket, const s3::claimant& who, const logged_claim& logged,
                                         bool is_confirmed) {
  const auto epoch = usable_epoch(bucket, who, logged);
  if (!epoch)
    return std::unexpected(epoch.error());
  // The owner needs a new epoch only to end a backup or an archive that was killed.
  const auto needs_epoch = *epoch == 0 ? result<bool>{true} : has_unfinished_run(bucket);
  if (!needs_epoch || !*needs_epoch)
    return needs_epoch.transform([&](bool) { return takeover_result{*epoch, false}; });
  if (*epoch != 0 && !is_confirmed)
    return fail(ec::configuration, "this cluster already owns " + bucket.where().url_of() +
                                       ", where a backup or an archive is unfinished. To end it, add --yes");
  return (is_confirmed ? status{} : check_owner_is_idle(bucket, who))
      .and_then([&] { return take_over_backups(bucket, who, logged.epoch); })
      .transform([](const s3::owner_record& owner) {
        return takeover_result{owner.epoch, true};
      });
}

} // namespace signet::storage
