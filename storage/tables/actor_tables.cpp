#include "storage/tables/actor_tables.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_KEY(mail_key)
SIGNET_KEY(mailbox_key)
SIGNET_KEY(actor_row_key, row.key.size() <= actor_text_bytes_max)
SIGNET_KEY(about_key, row.row.key.size() <= actor_text_bytes_max)
SIGNET_KEY(setting_key, row.name.size() <= actor_text_bytes_max)
SIGNET_VALUE(mail_row, row.head.what <= mail_head::kind::refusal)
SIGNET_VALUE(actor_row)
SIGNET_VALUE(setting_row)
SIGNET_VALUE(holders_row)

} // namespace signet::storage
