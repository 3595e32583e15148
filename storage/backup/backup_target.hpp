#pragma once
// A directory or a prefix in a bucket, as a place for small objects. Names have the form DIRECTORY/NAME.

#include "storage/s3/client.hpp"

#include <filesystem>

namespace signet::storage {

class backup_target {
public:
  /// A directory must exist, because it may be the mount point of another machine's disk.
  static result<backup_target> open(const std::string& location, s3::client_options options = {});

  /// Null for a directory.
  s3::client* bucket() const { return bucket_.get(); }
  std::string url_of(const std::string& name) const;
  /// Sorted. `prefix` includes the directory.
  result<std::vector<std::string>> list(const std::string& prefix, std::string_view suffix) const;
  result<bytes> get(const std::string& name) const;
  /// The object is durable and whole when this returns.
  status put(const std::string& name, bytes_view content) const;
  /// Under Object Lock, it can only hide the object.
  status remove(const std::string& name) const;

private:
  std::shared_ptr<s3::client> bucket_;
  std::filesystem::path directory_;
};

/// Whether this names a bucket or a directory, and not a file.
bool is_backup_target(const std::string& location);

} // namespace signet::storage
