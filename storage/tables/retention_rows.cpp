#include "storage/tables/retention_rows.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_VALUE(retention_row)
SIGNET_KEY(due_key, row.what <= due_kind::copies)
SIGNET_VALUE(index_row)

} // namespace signet::storage
