#include "storage/views/member_orders.hpp"

#include "storage/tables/tables.hpp"

namespace signet::storage {
namespace {
constexpr std::string_view order_prefix = "order ";
constexpr std::size_t order_since_at = 2 + peer::store_id::size;
} // namespace

standing_orders read_member_orders(const read_txn& txn) {
  standing_orders out;
  txn.scan(table::state::ref, as_bytes(order_prefix), [&](const row& each) {
    if (!as_text(each.key).starts_with(order_prefix))
      return false;
    if (each.value.size() != order_since_at + 8)
      detail::throw_undecodable(table::state::ref, each.key);
    const std::string node{as_text(each.key).substr(order_prefix.size())};
    out[node] = {{static_cast<member_order::kind>(each.value[0]), node, each.value[1] != 0},
                 *peer::store_id::from(each.value.subspan(2, peer::store_id::size)),
                 log_index{read_u64(each.value.data() + order_since_at)}};
    return true;
  });
  return out;
}

ec take_member_order(write_txn& txn, log_index index, const member_ordered& what) {
  const name_key key{std::string{order_prefix} + what.order.node};
  if (what.over) {
    erase<table::state>(txn, key);
    return ec::ok;
  }
  const auto all = read_member_orders(txn);
  const auto before = all.find(what.order.node);
  bytes stored{static_cast<std::uint8_t>(what.order.what), static_cast<std::uint8_t>(what.order.votes)};
  append(stored, what.store.view());
  append_u64(stored, value(before != all.end() && before->second.store == what.store ? before->second.since : index));
  put<table::state>(txn, key, {stored});
  return ec::ok;
}

} // namespace signet::storage
