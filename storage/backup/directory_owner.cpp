#include "storage/backup/directory_owner.hpp"

#include "storage/backup/bucket_claim.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/views/ask_store.hpp"

namespace signet::storage {
namespace {

constexpr std::string_view owner_suffix = ".owner";

std::string owner_prefix(const digest& cluster) { return "recovery/" + cluster.hex().substr(0, 16) + "-"; }

std::string owner_file(const digest& cluster, std::uint64_t epoch) {
  return owner_prefix(cluster) + std::to_string(epoch) + std::string{owner_suffix};
}

status check_same_history(const backup_target& directory, const s3::claim& owner, const s3::claimant& who) {
  if (owner.lineage == who.self.lineage && who.has_record(owner.anchor))
    return {};
  const auto path = directory.url_of("");
  return fail(ec::configuration, path +
                                     " is owned by another copy of this cluster, or this node is behind; nothing was "
                                     "written. If a restored cluster has replaced this one, stop this node. Never take "
                                     "over from a trial restore, because that stops the live "
                                     "cluster's backups. Only if this cluster replaces the owner for good, run: "
                                     "signet bucket take-over " +
                                     path + " --yes --data DATA. Otherwise choose another directory");
}

/// A file is never replaced, so only one of two concurrent claimants succeeds.
status add_directory_owner(const backup_target& directory, std::uint64_t epoch, const s3::claimant& who) {
  if (auto put = directory.put(owner_file(who.self.cluster, epoch), as_bytes(s3::encode_claim(who.self)));
      put || put.error().code != ec::already_exists)
    return put;
  return read_directory_owner(directory, who.self.cluster).and_then([&](const s3::owner_record& found) {
    return check_same_history(directory, found.owner, who);
  });
}

} // namespace

result<s3::owner_record> read_directory_owner(const backup_target& directory, const digest& cluster) {
  const auto prefix = owner_prefix(cluster);
  const auto names = directory.list(prefix, owner_suffix);
  if (!names)
    return std::unexpected(names.error());
  std::uint64_t newest = 0;
  for (const auto& name : *names)
    if (const std::uint64_t epoch = std::strtoull(&name[prefix.size()], nullptr, 10);
        name == owner_file(cluster, epoch))
      newest = std::max(newest, epoch);
  if (newest == 0)
    return s3::owner_record{};
  const auto name = owner_file(cluster, newest);
  return directory.get(name)
      .and_then([&](const bytes& text) { return s3::decode_claim(as_text(text), directory.url_of(name)); })
      .transform([&](const s3::claim& owner) {
        return s3::owner_record{newest, owner};
      });
}

status check_directory_owner(const backup_options& how) {
  std::error_code absent;
  const auto path = std::filesystem::absolute(how.file, absent).parent_path();
  const auto directory = backup_target::open(path);
  if (!directory || !std::filesystem::is_directory(path / "recovery", absent))
    return {};
  const auto identity = ask_store(how.data, how.encrypted_by, [](const read_txn& txn) { return find_identity(txn); });
  if (!identity || !*identity)
    return {}; // No backup can be taken of this store, and the attempt explains why.
  const auto found = read_directory_owner(*directory, claimed_cluster((*identity)->cluster));
  if (!found || found->epoch == 0)
    return found.transform([](const auto&) {});
  return claimant_of(how.data, how.encrypted_by).and_then([&](const s3::claimant& who) {
    return check_same_history(*directory, found->owner, who);
  });
}

status acquire_directory(const backup_target& directory, const s3::claimant& who) {
  return take_over_directory(directory, who, false).transform([](bool) {});
}

result<bool> take_over_directory(const backup_target& directory, const s3::claimant& who, bool is_confirmed) {
  const auto found = read_directory_owner(directory, who.self.cluster);
  if (!found)
    return std::unexpected(found.error());
  if (found->epoch != 0)
    if (const auto same = check_same_history(directory, found->owner, who); same || !is_confirmed)
      return same.transform([] { return false; });
  return add_directory_owner(directory, found->epoch + 1, who).transform([] { return true; });
}

} // namespace signet::storage
