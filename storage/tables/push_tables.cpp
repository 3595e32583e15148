#include "storage/tables/push_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_VALUE(push_row)

} // namespace signet::storage
