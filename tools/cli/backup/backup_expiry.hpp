#pragma once
// After a backup, deletes those that have expired. It warns of what it cannot delete.

#include "tools/cli/backup/bucket_upload.hpp"

namespace signet::cli {

/// `upload`: null unless `location` is a bucket. `life_ms`: 0 if none expires.
bucket_upload::cleanup expire_backups(const std::string& location, const std::string& data, bucket_upload* upload,
                                      const storage::backup_manifest& newest, std::uint64_t life_ms);

} // namespace signet::cli
