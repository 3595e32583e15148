#include "storage/tables/seal_rows.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(index_key)
SIGNET_KEY(log_node_key)
SIGNET_VALUE(log_node_row)
SIGNET_VALUE(tree_head_row)
SIGNET_VALUE(sealing_key_row)
SIGNET_KEY(bot_seal_key)

} // namespace signet::storage
