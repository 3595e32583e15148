#include "tools/cli/doctor/bucket_checks.hpp"

#include "messages/seams.hpp"
#include "storage/s3/client.hpp"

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

finding judge_bucket_clock(std::chrono::seconds skew) {
  constexpr std::int64_t warning_s = 60, refused_s = 15 * 60;
  const auto by_s = std::abs(skew.count());
  if (by_s <= warning_s)
    return {severity::good, "bucket-clock", "the server's clock agrees with this machine's"};
  return {by_s >= refused_s ? severity::problem : severity::warning, "bucket-clock",
          "the server's clock differs from this machine's by " + std::to_string(by_s) +
              " s, and S3 refuses requests from 15 minutes on; correct the clock"};
}

finding judge_versioning(storage::s3::client& bucket) {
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

} // namespace

std::vector<finding> examine_bucket(const std::string& url, const storage::s3::variables& from) {
  auto bucket = storage::s3::client::open(url, from, {.attempts = 2, .stall_timeout = std::chrono::seconds{10}});
  if (!bucket)
    return {{severity::problem, "bucket", bucket.error().context}};
  const auto usable = try_permissions(*bucket);
  std::vector<finding> out{
      usable ? finding{severity::good, "bucket", "the credentials can write, read, list and delete in " + url}
             : finding{severity::problem, "bucket", usable.error().context}};
  if (const auto skew = bucket->clock_skew())
    out.push_back(judge_bucket_clock(*skew));
  if (usable)
    out.push_back(judge_versioning(*bucket));
  return out;
}

} // namespace signet
