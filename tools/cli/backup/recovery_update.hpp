#pragma once
// Writes the recovery record of a node to the location of its backups.

#include "storage/backup/backup.hpp"
#include "storage/backup/recovery_record.hpp"

namespace signet::cli {

struct saved_record {
  storage::recovery_record record;
  std::string url;
  bool is_first = false;          ///< the location had none
  bool follows_other_key = false; ///< this key does not open the previous one
};

/// Fails unless this history of the cluster owns the location, or becomes its first owner, and `how` encrypts.
result<storage::backup_target> open_owned_location(const std::string& location, const storage::backup_options& how);
/// For a backup by hand to the location of the schedule. It puts [s3] into this process's variables, and returns the
/// file of the recovery secret. It refuses a `passphrase_file` with another secret. For any other location, it returns
/// `passphrase_file`.
result<std::string> adopt_schedule(const std::string& location, const storage::backup_options& how,
                                   const std::string& config, const std::string& passphrase_file);
/// `config`: the path of cluster.conf, or empty. `is_incremental`: this node has written the previous record, so only
/// the log behind it is read.
result<saved_record> update_recovery_record(const std::string& location, const storage::backup_options& how,
                                            const std::string& config, bool is_incremental);

} // namespace signet::cli
