#pragma once
// Only one history of a cluster may write to a directory that holds its recovery record. Otherwise nodes from before a
// restore, or a trial restore, could replace that record and expire the live cluster's backups.
//
//   recovery/CLUSTER-EPOCH.owner = a claim, as in storage/s3/ownership.hpp; CLUSTER: as in recovery_record.hpp
//
// The highest epoch counts. Without such a file, any copy of the cluster may put backups in the directory.

#include "storage/backup/backup.hpp"
#include "storage/backup/backup_target.hpp"
#include "storage/s3/ownership.hpp"

namespace signet::storage {

/// The epoch is 0 if there is no owner.
result<s3::owner_record> read_directory_owner(const backup_target& directory, const digest& cluster);
/// configuration: another copy of the cluster owns the directory of `how.file`. It opens the store that `how` names.
status check_directory_owner(const backup_options& how);
/// Fails unless `who` is the owner, or becomes it because there is none.
status acquire_directory(const backup_target& directory, const s3::claimant& who);
/// Returns whether the owner has changed. Nothing shows whether another owner still runs, so that needs confirmation.
result<bool> take_over_directory(const backup_target& directory, const s3::claimant& who, bool is_confirmed);

} // namespace signet::storage
