#pragma once
// The checks of signet doctor that contact a bucket.

#include "storage/s3/access.hpp"
#include "tools/cli/doctor/checks.hpp"

namespace signet {

/// The node for which buckets are checked.
struct bucket_user {
  const node_settings& settings;
  const machine_facts& facts;
  std::shared_ptr<const data_key> encrypted_by;
  bool checks_owner = false; ///< false: the command names a bucket, but no node
};

/// The prefixes for backups and files. Once the log names a location for files, files.location is ignored.
std::vector<std::string> bucket_locations(const bucket_user& node);
/// Writes, reads, lists and deletes one small object below the prefix, and reads who owns the prefix.
std::vector<finding> examine_bucket(const std::string& url, const bucket_user& node);

} // namespace signet
