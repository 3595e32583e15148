#pragma once
// The contents of files for commands that read a node's directory: from its disk, or else from the bucket.

#include "storage/file_bucket/object_format.hpp"

namespace signet::storage {

class file_source {
public:
  using piece_handler = std::function<void(const copy_check::piece&)>;

  /// `store` outlives the source. The bucket is contacted only for a file that needs it.
  file_source(const environment& store, const std::filesystem::path& data,
              std::shared_ptr<const data_key> encrypted_by);

  /// `take` gets verified pieces in order. It gets the first ones again if a copy fails and another one is tried.
  status read(const file_row& file, const piece_handler& take);
  /// Reads every copy on which this node relies.
  status check(const file_row& file);
  /// Why the bucket could not be used. After that it is not tried again.
  const std::optional<error>& bucket_problem() const { return bucket_problem_; }

private:
  std::vector<file_object> objects_to_try(const file_row& file) const;
  status read_object(const file_row& file, const file_object& object, const piece_handler& take);

  const environment& store_;
  std::filesystem::path data_;
  file_store local_;
  std::vector<file_object> unapplied_; // a stopped node may hold entries that it has not applied
  std::optional<s3::client> bucket_;
  std::optional<error> bucket_problem_;
};

} // namespace signet::storage
