#pragma once
// What senders of private messages ask for, from level 2 on.

#include "storage/tables/rows.hpp"
#include "storage/tables/seal_rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage::table {

/// Person ‖ device → its newest reader record. Written by readerNamed; erased with the device.
struct readers {
  static constexpr stored_table ref{63, "readers", table_scope::replicated, table_data::metadata};
  using key = cursor_key;
  using value = raw_value;
};

/// The newest entries that changed somebody's devices or records → the first bytes of that permalink.
struct reader_changes {
  static constexpr stored_table ref{64, "reader_changes", table_scope::replicated, table_data::metadata};
  using key = index_key;
  using value = raw_value;
};

} // namespace signet::storage::table
