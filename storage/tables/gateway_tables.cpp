#include "storage/tables/gateway_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_VALUE(gateway_lease_row)
SIGNET_KEY(gateway_row_key, row.section <= gateway_section::staged)
SIGNET_VALUE(gateway_value_row)

} // namespace signet::storage
