#pragma once
// AUDIT: compares the objects in the bucket with those that the log names. It downloads none that looks right.

#include "storage/file_bucket/object_format.hpp"

namespace signet::storage {

struct bucket_audit {
  /// Stored according to the log, but missing or truncated.
  std::vector<file_object> damaged;
  /// Left by an upload that outlived its row, or by a previous owner whose objects are no longer kept. No log entry can
  /// ever name them.
  std::vector<s3::listed_object> orphans;
  std::vector<s3::unfinished_upload> orphaned_uploads;
};

/// `epoch`: one that `store` has claimed. It changes nothing, and fails unless every listing is complete.
result<bucket_audit> audit_bucket(s3::client& bucket, const environment& store, std::uint64_t epoch, wall_ms now);
status delete_orphans(s3::client& bucket, const bucket_audit& found);

} // namespace signet::storage
