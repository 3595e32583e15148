#include "storage/tables/invocation_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(invocation_key)
SIGNET_VALUE(invocation_row)
SIGNET_VALUE(begun_row)
SIGNET_VALUE(invocation_status, std::max(row.turn.state, row.wait.state) <= invocation_state::unknown)
SIGNET_KEY(invocation_order_key, row.state <= invocation_state::unknown)

} // namespace signet::storage
