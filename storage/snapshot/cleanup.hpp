#pragma once
// SNAPSHOT CLEANUP: deletes what only older snapshots needed: pruned records, and earlier rows. Each node does it for
// itself; after a crash it begins again.

#include "storage/tables/tables.hpp"

namespace signet::storage {

/// For one snapshot.
class snapshot_cleanup {
public:
  explicit snapshot_cleanup(log_index base_snapshot) : snapshot_{base_snapshot} {}
  /// Looks at so many rows. False: all is done.
  bool step(write_txn& txn, std::size_t rows);

private:
  log_index snapshot_;
  bytes from_; // in table `earlier`
};

} // namespace signet::storage
