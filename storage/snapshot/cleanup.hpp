#pragma once
// TIDYING: deletes what only older beginnings needed: folded records, and earlier rows. Each node does it for itself;
// after a crash it begins again.

#include "storage/tables/tables.hpp"

namespace signet::storage {

/// For one beginning.
class tidying {
public:
  explicit tidying(log_index beginning) : beginning_{beginning} {}
  /// Looks at so many rows. False: all is done.
  bool step(write_txn& txn, std::size_t rows);

private:
  log_index beginning_;
  bytes from_; // in table `earlier`
};

} // namespace signet::storage
