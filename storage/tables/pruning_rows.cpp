#include "storage/tables/pruning_rows.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_VALUE(pruning_row)
SIGNET_VALUE(pruned_row, row.level < 62)
SIGNET_KEY(old_cursor_key)
SIGNET_VALUE(edge_row)
SIGNET_VALUE(snapshot_mark_row)
SIGNET_VALUE(loading_row)

} // namespace signet::storage
