#pragma once
// OLD BACKUPS: a backup keeps what was there at its time, so the rule `backups` says how old one may get.

#include "storage/backup/backup.hpp"

namespace signet::storage {

/// As the store in `data` has it; 0: for ever.
result<std::uint32_t> read_backup_ttl_s(const std::filesystem::path& data,
                                        std::shared_ptr<const data_key> encrypted_by);
/// Whether a backup into a directory gives a file such a name.
bool is_timestamped_backup(std::string_view name);
/// Deletes the files signet-*.backup of this cluster in `directory` that were taken before `time`, if newer ones cover
/// them. It also deletes what killed backups left there before that time.
result<expired_backups> delete_backups_before(const std::filesystem::path& directory, const cluster_id& cluster,
                                              wall_ms time);

} // namespace signet::storage
