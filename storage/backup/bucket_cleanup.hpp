#pragma once
// Deletes expired backups from a bucket, and the objects that no manifest names.
//
// It runs only while its run has the only marker. Objects are listed before that is checked, and manifests after it, so
// an object that a run is uploading or reusing is never deleted. Manifests are deleted before their objects, and in a
// versioned bucket every version is deleted. A listing or a manifest that cannot be read stops the cleanup.

#include "storage/backup/bucket_run.hpp"

namespace signet::storage {

/// Expires the backups that were started before `time`, if newer ones cover them. Adds their names to `out`, also if it
/// fails later. locked: another run is in progress.
status clean_bucket(bucket_run& run, wall_ms time, expired_backups& out);

} // namespace signet::storage
