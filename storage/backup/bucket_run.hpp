#pragma once
// One backup or archive that is written to a bucket.
//
// While the run's marker exists, no cleanup deletes anything (bucket_cleanup.hpp). Somebody else may delete the marker
// of a run that seems dead, so the run checks its marker and the owner both before and after it writes its manifest.
// If the second check succeeds, every later cleanup sees the manifest. Otherwise the run withdraws it and fails.

#include "storage/backup/bucket_manifest.hpp"

namespace signet::storage {

inline constexpr std::string_view marker_directory = "pending/", data_directory = "data/";

class bucket_run {
public:
  /// `bucket` and `key` outlive the run.
  bucket_run(s3::client& bucket, bucket_series series, const operator_key& key)
      : bucket_{bucket}, series_{series}, operator_key_{key} {}
  bucket_run(const bucket_run&) = delete;
  /// Deletes the marker. The objects of a failed run are left to the next cleanup.
  ~bucket_run();

  /// Checks that `who` owns the prefix, writes the marker, and reads the previous manifest.
  status begin(const s3::claimant& who);
  /// For backup_options::open_sink. A later sink reuses the files that an earlier one has uploaded.
  /// `log_bytes` is an estimate.
  std::unique_ptr<backup_sink> open_sink(std::uint64_t log_bytes);
  /// Fails if this run may no longer publish or delete.
  status check_not_fenced();

  s3::client& bucket() const { return bucket_; }
  const operator_key& key() const { return operator_key_; }
  const std::string& name() const { return name_; }
  /// Of an archive: the manifest of the one before it, or an empty one.
  const backup_manifest& previous_archive() const { return previous_archive_; }
  /// Why the files of the previous backup could not be reused, if that is so.
  const std::optional<error>& reuse_failure() const { return reuse_failure_; }
  /// Once the sink has finished.
  const std::string& url() const { return url_; }
  std::uint64_t uploaded_bytes() const { return uploaded_bytes_; }

private:
  class sink;
  status read_previous(const std::vector<bucket_entry>& entries, const s3::claimant& who);
  status offer_for_reuse(std::vector<bucket_object> objects);
  bucket_object new_object(const digest& file);
  status publish(bucket_contents& contents);
  status check_may_publish();

  s3::client& bucket_;
  bucket_series series_;
  const operator_key& operator_key_;
  s3::owner_record owner_;
  s3::log_anchor anchor_;
  std::string name_, url_;
  bool deletes_marker_ = false;
  backup_manifest previous_archive_;
  std::optional<error> reuse_failure_;
  std::map<digest, bucket_object> stored_files_;
  std::uint64_t objects_ = 0, uploaded_bytes_ = 0;
};

/// Takes the prefix over, and deletes the markers of all runs, which can no longer publish.
result<s3::owner_record> take_over_backups(s3::client& bucket, const s3::claimant& who, std::uint64_t known_epoch);

} // namespace signet::storage
