#include "storage/tables/invocation_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(invocation_key)
SIGNET_VALUE(invocation_row)
SIGNET_VALUE(begun_row)

} // namespace signet::storage
