#pragma once
// MEMBER ORDERS: pending membership changes. They are part of the replicated state, so a new leader resumes them.
//
// Rows "order NODE" of table state: kind u8 ‖ votes u8 ‖ store 16 ‖ since u64.

#include "messages/entries/member_order.hpp"
#include "messages/errors.hpp"
#include "storage/lmdb/environment.hpp"

#include <map>

namespace signet::storage {

struct standing_order {
  member_order order;
  peer::store_id store;
  log_index since{}; ///< from this entry on, orders about the node have named that store and no other
};
/// By node.
using standing_orders = std::map<std::string, standing_order>;

standing_orders read_member_orders(const read_txn& txn);
/// Effect of the entry at `index`. Always ok.
ec take_member_order(write_txn& txn, log_index index, const member_ordered& what);

} // namespace signet::storage
