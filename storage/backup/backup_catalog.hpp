#pragma once
// The backups in a directory or a bucket.

#include "storage/backup/backup_archive.hpp"

namespace signet::storage {

struct listed_backup {
  std::string url;
  wall_ms time{};
  bool is_complete = true;
  std::optional<cluster_id> cluster{}; ///< known in a directory, which clusters may share
};

/// Oldest first. `location` may also name one backup.
result<std::vector<listed_backup>> list_backups(const std::string& location);
/// The directory or prefix in which a backup is.
std::string location_of(const listed_backup& backup);
/// The named backup, or else the newest complete one. not_found. configuration: they are of several clusters.
result<listed_backup> choose_backup(const std::string& location);

/// The newest complete one that was begun at or before this time.
result<listed_backup> choose_backup_before(const std::string& location, wall_ms time);

/// `with` may be null for a local file, whose reader then stays locked if it is encrypted.
result<backup_reader> open_backup(const listed_backup& backup, const operator_key* with);
/// Among the complete backups of this cluster since `since`, the newest that `with` opens and that has this scope.
result<std::optional<listed_backup>> find_backup(const std::string& location, const cluster_id& cluster,
                                                 const backup_scope& wanted, const operator_key* with,
                                                 wall_ms since = {});
/// Reads and authenticates every part. Only a restore also replays the log.
status read_back(const backup_reader& backup);

} // namespace signet::storage
