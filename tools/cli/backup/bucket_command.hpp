#pragma once

#include "storage/backup/archive.hpp"
#include "storage/backup/backup_target.hpp"
#include "storage/backup/takeover.hpp"
#include "tools/cli/commands.hpp"

namespace signet::cli {

/// signet verify s3://…: the named backup or archive, or else the newest complete backup and all archives.
int verify_bucket(const std::string& url, storage::archive_reading how, const common_flags& common);

/// Makes the cluster of the store in `data` the owner of a bucket prefix or of a directory of backups.
result<storage::takeover_result> take_over_location(const storage::backup_target& target, const std::string& data,
                                                    const std::shared_ptr<const data_key>& key, bool is_confirmed);

} // namespace signet::cli
