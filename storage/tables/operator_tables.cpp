#include "storage/tables/operator_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(bot_grant_key, row.bot.size() <= bot_name_bytes_max)
SIGNET_VALUE(bot_grant_row)
SIGNET_VALUE(subject_row)

} // namespace signet::storage
