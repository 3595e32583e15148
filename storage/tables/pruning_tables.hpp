#pragma once
// The tables of a log whose snapshot moves. All others, and how they are used: tables.hpp.

#include "storage/tables/pruning_rows.hpp"
#include "storage/tables/seal_rows.hpp"
#include "storage/tables/stored_table.hpp"

namespace signet::storage::table {

/// Last index → the largest subtree of which all records are pruned. This and the next four are written by Forgetting.
struct pruned {
  static constexpr stored_table ref{49, "folded", table_scope::replicated, table_data::metadata};
  using key = index_key;
  using value = pruned_row;
};

/// Records that a sweep has left, and that the next one looks at again.
struct revisits {
  static constexpr stored_table ref{50, "stirred", table_scope::replicated, table_data::metadata};
  using key = index_key;
  using value = empty_value;
};

/// What pruned acknowledgements have said, by the day, until the rule for read messages takes it.
struct old_cursors {
  static constexpr stored_table ref{51, "old_cursors", table_scope::replicated, table_data::metadata};
  using key = old_cursor_key;
  using value = cursor_row;
};

/// A pruned message whose successor in its lane is not pruned → its position.
struct lane_edges {
  static constexpr stored_table ref{52, "lane_edges", table_scope::replicated, table_data::metadata};
  using key = lane_run_key;
  using value = cursor_row;
};

/// That position → its link, which readers need to believe the successor.
struct inbox_edges {
  static constexpr stored_table ref{53, "inbox_edges", table_scope::replicated, table_data::metadata};
  using key = inbox_run_key;
  using value = edge_row;
};

/// Local. Rows as they were at a cut: storage/snapshot/earlier_rows.hpp.
struct earlier {
  static constexpr stored_table ref{54, "earlier", table_scope::local,
                                    table_data::user_content}; // read and written as bytes
};

/// Local. A sweeping entry → the records that it has pruned and that still lie in `log`: first u64 ‖ last u64 each.
struct pending_deletions {
  static constexpr stored_table ref{55, "doomed", table_scope::local, table_data::metadata};
  using key = index_key;
  using value = raw_value;
};

} // namespace signet::storage::table
