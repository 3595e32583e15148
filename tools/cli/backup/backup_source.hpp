#pragma once
// A backup that a command reads, with its key and what is stored beside it.

#include "storage/backup/backup_catalog.hpp"
#include "storage/backup/log_continuation.hpp"
#include "storage/backup/recovery_record.hpp"
#include "tools/cli/output.hpp"

namespace signet::cli {

/// `passphrase_file`, or else the key of the data directory, or else a prompt.
result<operator_key> read_backup_key(const std::string& passphrase_file, const common_flags& common);

/// What to do if the key of a backup does not open the newest recovery record.
struct record_options {
  std::string secret_file{}; ///< another key to try
  bool is_required = true;   ///< false: only warn
};
/// Nothing: the location has none under these keys. An error: erasures may be missing.
result<std::optional<storage::recovery_record>> find_recovery_record(const std::string& location,
                                                                     const cluster_id& cluster,
                                                                     const operator_key& with,
                                                                     const record_options& how);

struct backup_source {
  std::string url;
  storage::backup_reader backup; ///< unlocked
  std::optional<storage::recovery_record> record{};
  std::optional<storage::backup_reader> more_files{}; ///< if the backup was taken without files
  std::optional<storage::log_continuation> later{};
  bool leaves_out_segments = false; ///< the backup was named, and the continuous backup goes on after it

  /// What a restore from this source reaches.
  const storage::backup_manifest& end() const { return later ? later->end() : backup.manifest(); }
};
/// `location`: a backup, or a directory or bucket for the newest one there. The continuous backup is added up to
/// `until`, which by default is its end, or nothing of it if a backup is named.
result<backup_source> open_backup_source(const std::string& location, const std::string& passphrase_file,
                                         const common_flags& common, const record_options& for_record = {},
                                         std::optional<wall_ms> until = {});

} // namespace signet::cli
