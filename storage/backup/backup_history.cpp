#include "storage/backup/backup_history.hpp"

#include "storage/backup/bucket_claim.hpp"
#include "storage/backup/directory_owner.hpp"

namespace signet::storage {
namespace {

/// Nothing if the location has no owner.
using owner_lineage = result<std::optional<digest>>;

owner_lineage find_lineage_of_owner(const std::string& location, const cluster_id& cluster) {
  const auto found = backup_target::open(location).and_then([&](const backup_target& target) {
    if (target.bucket() == nullptr)
      return read_directory_owner(target, claimed_cluster(cluster));
    return s3::read_owner(*target.bucket()).transform([](const auto& owner) {
      return owner.value_or(s3::owner_record{});
    });
  });
  return found.transform([](const s3::owner_record& record) {
    return record.epoch != 0 ? std::optional{record.owner.lineage} : std::nullopt;
  });
}

/// Returns the end of a sentence about `older`.
std::optional<std::string> find_reason_to_prefer(const backup_manifest& older, const backup_manifest& newest,
                                                 const owner_lineage& owner) {
  if (older.lineage != newest.lineage && !newest.lineage.is_zero()) {
    if (!owner && !older.lineage.is_zero())
      return "is from another copy of the cluster, and the owner of this location is unknown (" +
             owner.error().context + ")";
    if (owner && newest.lineage == *owner)
      return std::nullopt;
    if (owner && older.lineage == *owner)
      return "is from the copy of the cluster that owns this location";
    if (older.restored > newest.restored)
      return "is from a copy of the cluster that was restored more recently";
  }
  if (older.index > newest.index)
    return "ends at index " + to_string(older.index) + " instead of " + to_string(newest.index);
  return std::nullopt;
}

} // namespace

status check_newest_continues_history(const std::string& location, const backup_manifest& newest,
                                      const operator_key* with) {
  const auto owner = find_lineage_of_owner(location, newest.cluster);
  const bool is_bucket = s3::is_location(location);
  // Only owners write to a bucket, and each manifest there takes a download and a key derivation.
  if (is_bucket && (newest.lineage.is_zero() || (owner && owner->value_or(newest.lineage) == newest.lineage)))
    return {};
  return list_backups(location).and_then([&](const std::vector<listed_backup>& all) -> status {
    for (auto each = all.rbegin(); each != all.rend(); ++each) {
      const auto older = each->is_complete ? open_backup(*each, is_bucket ? with : nullptr) : fail(ec::not_found);
      if (!older && older.error().code == ec::io && is_bucket)
        return std::unexpected(older.error());
      if (!older || (is_bucket && owner && older->manifest().lineage != *owner))
        continue;
      if (const auto reason = find_reason_to_prefer(older->manifest(), newest, owner))
        return fail_explained(ec::configuration, "the newest backup in " + location +
                                                     " may not be the right one, because the older " + each->url + " " +
                                                     *reason +
                                                     ". Name the backup that you want; signet backups lists them");
    }
    return {};
  });
}

} // namespace signet::storage
