#pragma once
// A row that holds several numbered values. In a replicated store, each row is hashed, encrypted and indexed on every
// node, which costs far more than the bytes of a small value. So values that arrive together share a row.
//
//   (number u64 ‖ value, sized)*

#include "gateway/store/store.hpp"

namespace signet::gateway {

/// Adds a change that sets one value of the row. An empty value erases it, and the row ends with its last value.
void change_packed(std::vector<row_change>& changes, storage::table_ref where, bytes key, std::uint64_t number,
                   bytes_view value);
void apply_packed(storage::write_txn& txn, const row_change& change);
void for_each_packed(bytes_view row, const std::function<void(std::uint64_t number, bytes_view value)>& visit);

} // namespace signet::gateway
