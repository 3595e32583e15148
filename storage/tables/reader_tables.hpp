#pragma once
// What senders of private messages ask for, from level 2 on.

#include "storage/tables/rows.hpp"
#include "storage/tables/seal_rows.hpp"

namespace signet::storage::table {

/// Person ‖ device → its newest reader record. Written by readerNamed; erased with the device.
struct readers {
  static constexpr table_ref ref{63, "readers"};
  using key = cursor_key;
  using value = raw_value;
};

/// The newest entries that changed somebody's devices or records → the first bytes of that permalink.
struct reader_changes {
  static constexpr table_ref ref{64, "reader_changes"};
  using key = index_key;
  using value = raw_value;
};

} // namespace signet::storage::table
