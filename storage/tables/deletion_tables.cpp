#include "storage/tables/deletion_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(copy_key)
SIGNET_VALUE(copy_row)
SIGNET_KEY(original_key)
SIGNET_KEY(released_key)
SIGNET_VALUE(released_row)
SIGNET_KEY(mention_key)
SIGNET_KEY(purge_key)
SIGNET_VALUE(purge_row)

} // namespace signet::storage
