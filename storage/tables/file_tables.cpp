#include "storage/tables/file_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(carrier_key)
SIGNET_VALUE(file_row, row.name.size_bytes <= size_when_private(file_bytes_max))
SIGNET_VALUE(carrier_row)
SIGNET_VALUE(attachment_row)
SIGNET_VALUE(object_row)
SIGNET_VALUE(file_bucket_row)
SIGNET_KEY(file_object_key)
SIGNET_VALUE(file_key_row)
SIGNET_VALUE(file_object_row,
             row.is <= file_object_row::state::obsolete && row.size_bytes <= size_when_private(file_bytes_max))

} // namespace signet::storage
