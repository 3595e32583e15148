#pragma once
// SCRUB: reads all of a store, a slice at a time, so that damage is found while other nodes still hold what it has
// hit. Without it a record that nobody asks for may be bad for years, and on two nodes by then.
//
// It verifies every row's check, that keys ascend, that a lookup finds each row, and that a table has as many rows as
// it says, if it is short enough for one slice. One thread; the store outlives it.

#include "storage/lmdb/environment.hpp"

namespace signet::storage {

class store_scrub {
public:
  explicit store_scrub(const environment& store) : store_{store} {}
  struct slice {
    std::uint64_t rows = 0, bytes = 0;
    bool pass_done = false; ///< the next one begins from the start
  };
  /// Throws storage_failure (corrupt) for what is damaged.
  slice next(std::uint64_t bytes_max = 1U << 20);

private:
  const environment& store_;
  std::size_t table_ = 0;
  bytes from_; ///< the key that was read last; empty: the table begins
};

} // namespace signet::storage
