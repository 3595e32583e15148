#include "tools/cli/doctor/bucket_checks.hpp"

#include "messages/seams.hpp"
#include "storage/backup/bucket_claim.hpp"
#include "storage/metadata/rows.hpp"
#include "storage/s3/client.hpp"
#include "storage/setup/bucket_variables.hpp"
#include "storage/views/ask_store.hpp"
#include "storage/views/file_bucket.hpp"

namespace signet {
namespace {

/// Makes each kind of request that a backup and its cleanup make.
status try_permissions(storage::s3::client& bucket) {
  const auto content = random_id<digest>(system_random());
  const auto name = "probe/" + content.hex();
  const auto expect = [&](bool holds, const char* otherwise) {
    return holds ? status{} : fail(ec::io, bucket.where().url_of(name) + otherwise);
  };
  if (auto written = bucket.put(name, content.view()); !written)
    return written;
  const auto used =
      bucket.get_range(name, 0, digest::size)
          .and_then([&](const bytes& read) { return expect(digest::from(read) == content, " was read back changed"); })
          .and_then([&] { return bucket.list(name); })
          .and_then([&](const auto& listed) { return expect(listed.size() == 1, " was written, but is not listed"); })
          .and_then([&] { return bucket.begin_upload(name); })
          .and_then([&](const std::string& id) {
            return bucket.abort_upload({name, id});
          })
          .and_then([&] { return bucket.list_uploads(name); });
  const auto purged = bucket.purge(name);
  if (!purged)
    (void)bucket.remove(name);
  return used.and_then([&](const auto&) { return purged; })
      .and_then([&] { return bucket.list_versions(name); })
      .and_then([&](const auto& left) { return expect(left.empty(), " was deleted, but is still listed"); });
}

finding check_bucket_clock(std::chrono::seconds skew) {
  constexpr std::int64_t warning_s = 60, refused_s = 15 * 60;
  const auto by_s = std::abs(skew.count());
  if (by_s <= warning_s)
    return {severity::good, "bucket-clock", "the server's clock agrees with this machine's"};
  return {by_s >= refused_s ? severity::problem : severity::warning, "bucket-clock",
          "the server's clock differs from this machine's by " + std::to_string(by_s) +
              " s, and S3 refuses requests from 15 minutes on; correct the clock"};
}

finding check_bucket_versioning(storage::s3::client& bucket) {
  const auto is_versioned = bucket.is_versioned();
  const auto is_locked = is_versioned.and_then([&](bool is) { return is ? bucket.has_object_lock() : false; });
  if (!is_locked)
    return {severity::warning, "versioning", is_locked.error().context};
  if (*is_locked)
    return {
        severity::warning, "versioning",
        "the bucket has Object Lock, so expired backups and erased files cannot be deleted; use a bucket without it"};
  return {severity::good, "versioning",
          *is_versioned ? "the bucket keeps versions; all versions of an expired backup or an erased file are deleted"
                        : "the bucket keeps no old versions"};
}

std::optional<cluster_id> cluster_of(const bucket_user& node) {
  if (!node.facts.founded.value_or(false))
    return cluster_id::parse(node.settings.cluster);
  const auto stored = storage::ask_store(node.settings.data, node.encrypted_by,
                                         [](const storage::read_txn& txn) { return storage::find_identity(txn); });
  return stored && *stored ? std::optional{(*stored)->cluster} : std::nullopt;
}

finding check_bucket_owner(storage::s3::client& bucket, const bucket_user& node) {
  constexpr const char* check = "bucket-owner";
  const auto url = bucket.where().url_of();
  const auto found = storage::s3::read_owner(bucket);
  if (!found)
    return {severity::problem, check, found.error().context};
  if (!*found)
    return {severity::good, check, url + " has no owner yet"};
  const auto cluster = cluster_of(node);
  const bool will_found_cluster = node.settings.nodes.size() <= 1 && !node.facts.founded.value_or(true);
  if (!cluster && !will_found_cluster)
    return {severity::warning, check,
            url + " has an owner, and this node's cluster is not known here. Check again when the node has a store"};
  if (!cluster || storage::claimed_cluster(*cluster) != (*found)->owner.cluster)
    return {severity::problem, check, url + " belongs to another cluster; choose another prefix"};
  if (!node.facts.founded.value_or(false))
    return {severity::good, check, url + " belongs to the cluster that cluster.id names"};
  auto who = storage::claimant_of(node.settings.data, node.encrypted_by);
  if (!who)
    return {severity::warning, check, "cannot tell whether this cluster owns " + url + ": " + who.error().context};
  // A stopped node may be behind its cluster. A running node compares the log records itself.
  who->has_record = [](const storage::s3::log_anchor&) { return true; };
  const auto owned = storage::s3::check_owner(bucket, **found, *who);
  return owned ? finding{severity::good, check, "this cluster owns " + url}
               : finding{severity::problem, check, owned.error().context};
}

/// Empty: the files are on the nodes' disks.
std::string files_location(const bucket_user& node) {
  if (const auto& status = node.facts.status)
    if (const auto files = values_of(status->services.files); files.bucket)
      return files.bucket->location;
  const auto logged = node.facts.founded.value_or(false)
                          ? storage::ask_store(node.settings.data, node.encrypted_by, storage::read_file_bucket)
                          : fail(ec::not_found);
  if (!logged || value(logged->changed) == 0)
    return node.settings.files.location;
  return logged->is_in_use ? logged->location : "";
}

result<storage::s3::client> open_bucket(const std::string& url, const storage::s3::variables& variables) {
  return storage::s3::client::open(url, variables, {.attempts = 2, .stall_timeout = std::chrono::seconds{10}});
}

/// A node that a service manager starts does not have the variables of the shell that runs the doctor.
std::optional<finding> check_own_settings(const std::string& url, const s3_settings& settings) {
  auto others = storage::s3::process_variables();
  const auto is_of_aws = [](const auto& each) { return each.first.starts_with("AWS_"); };
  if (settings.endpoint.empty() || settings.credentials_file.empty() || std::erase_if(others, is_of_aws) == 0)
    return std::nullopt;
  auto bucket = open_bucket(url, bucket_variables(settings, others));
  const auto usable = bucket ? try_permissions(*bucket) : std::unexpected(bucket.error());
  if (usable)
    return std::nullopt;
  return finding{severity::problem, "bucket",
                 url +
                     " works only with the AWS_ variables of this command; put their values into [s3]. Without them: " +
                     usable.error().context};
}

} // namespace

std::vector<std::string> bucket_locations(const bucket_user& node) {
  std::vector<std::string> out;
  for (const auto& each : {node.settings.backup.location, files_location(node)}) {
    const auto where = storage::s3::parse_location(each);
    if (const auto url = where ? where->url_of() : each;
        storage::s3::is_location(each) && std::ranges::count(out, url) == 0)
      out.push_back(url);
  }
  return out;
}

std::vector<finding> examine_bucket(const std::string& url, const bucket_user& node) {
  auto bucket = open_bucket(url, bucket_variables(node.settings.s3));
  if (!bucket)
    return {{severity::problem, "bucket", bucket.error().context}};
  const auto usable = try_permissions(*bucket);
  std::vector<finding> out{
      usable ? finding{severity::good, "bucket", "the credentials can write, read, list and delete in " + url}
             : finding{severity::problem, "bucket", usable.error().context}};
  if (auto lacking = usable ? check_own_settings(url, node.settings.s3) : std::nullopt)
    out.front() = std::move(*lacking);
  if (const auto skew = bucket->clock_skew())
    out.push_back(check_bucket_clock(*skew));
  // Object Lock can be the reason why the probe has failed.
  const bool is_readable = usable || (bucket->clock_skew() && bucket->has_object_lock().value_or(false));
  if (is_readable)
    out.push_back(check_bucket_versioning(*bucket));
  if (is_readable && node.checks_owner)
    out.push_back(check_bucket_owner(*bucket, node));
  return out;
}

} // namespace signet
