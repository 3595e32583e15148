#pragma once
// The backups of one gateway in a directory or a bucket.
//
//   gateway/RUN-OWNER.backup    RUN: as in storage/backup/bucket_manifest.hpp. OWNER: 16 hexadecimal digits of a hash
//   of the gateway's key

#include "storage/backup/backup_target.hpp"

namespace signet::gateway {

/// Returns its URL. It keeps the last three backups, and the last of each of the past seven days.
/// configuration: the location has backups of another gateway.
result<std::string> add_backup(const storage::backup_target& to, const public_key& gateway, bytes_view document,
                               void (*warn)(const std::string&));
/// `location` may also be the URL of one backup in a bucket.
result<bytes> read_newest_backup(const std::string& location);

} // namespace signet::gateway
