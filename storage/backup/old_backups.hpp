#pragma once
// OLD BACKUPS: a backup keeps what was there at its time, so the rule `backups` says how old one may get.

#include "storage/backup/backup.hpp"

namespace signet::storage {

/// As the store in `data` has it; 0: for ever.
result<std::uint32_t> read_backup_ttl_s(const std::filesystem::path& data,
                                        std::shared_ptr<const data_key> encrypted_by);
/// Deletes the files signet-*.backup of this cluster in `directory` that were taken before `time`, and names them.
/// It also deletes what killed backups left there before that time.
result<std::vector<std::string>> delete_backups_before(const std::filesystem::path& directory,
                                                       const cluster_id& cluster, wall_ms time);

} // namespace signet::storage
