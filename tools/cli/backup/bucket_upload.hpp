#pragma once
// What signet backup and signet archive share when they write to a bucket.

#include "storage/backup/backup.hpp"
#include "storage/backup/bucket_run.hpp"

namespace signet::cli {

class bucket_upload {
public:
  /// Checks the key and the endpoint, without any request. From here on, SIGINT and SIGTERM make the upload fail, so
  /// that it can clean up. `how` outlives the upload.
  static result<std::unique_ptr<bucket_upload>> open(const std::string& url, storage::bucket_series series,
                                                     storage::backup_options& how);

  status check_owner();
  /// Makes `how` write to the bucket.
  status begin();
  const storage::bucket_run& run() const { return run_; }

  struct cleanup {
    storage::expired_backups expired{};
    std::string problem{};
  };
  /// Deletes the backups that were started before `time`, and what failed runs have left. It warns if that fails.
  cleanup clean_up(wall_ms time);

private:
  bucket_upload(storage::s3::client bucket, storage::s3::claimant who, storage::bucket_series series,
                storage::backup_options& how)
      : bucket_{std::move(bucket)}, who_{std::move(who)}, how_{how}, run_{bucket_, series, *how.locked_with} {}

  storage::s3::client bucket_;
  storage::s3::claimant who_;
  storage::backup_options& how_;
  storage::bucket_run run_;
};

} // namespace signet::cli
