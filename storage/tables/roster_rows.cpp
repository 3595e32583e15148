#include "storage/tables/roster_rows.hpp"

#include "storage/tables/row_codec.hpp"

namespace signet::storage {

SIGNET_VALUE(roster_rules_row, row.admission <= admission_rule::closed)
SIGNET_VALUE(person_row)
SIGNET_VALUE(invitation_row)
SIGNET_VALUE(node_key_row)
SIGNET_KEY(voucher_key)
SIGNET_VALUE(voucher_row)

} // namespace signet::storage
