#pragma once
// Finds backups and archives in a bucket, and reads them a part at a time.

#include "storage/backup/bucket_manifest.hpp"

namespace signet::storage {

/// A prefix, or one manifest below it.
struct bucket_source {
  std::shared_ptr<s3::client> bucket;
  std::optional<bucket_entry> named;

  /// s3://BUCKET/PREFIX, or the URL of a manifest.
  static result<bucket_source> open(std::string_view url, const s3::variables& from);
  /// The named one if it is of this series, or else all of the series. Oldest first.
  result<std::vector<bucket_entry>> entries(bucket_series series) const;
  /// The named backup, or else the newest complete one. not_found.
  result<bucket_entry> choose_backup() const;
  /// The reader is unlocked. Its read() fails with `corrupt` for an object that is missing or modified.
  result<backup_reader> read(const bucket_entry& entry, const operator_key& with) const;
};

} // namespace signet::storage
