#include "storage/views/erased.hpp"

#include "storage/views/quota.hpp"

namespace signet::storage {

retention_row read_retention(const read_txn& txn) { return read_named<table::state, retention_row>(txn, "lives"); }

bool is_erased(const read_txn& txn, const permalink& who) {
  return txn.count(table::erased::ref) > 0 && get<table::erased>(txn, {who});
}

inbox_position inbox_gone(const read_txn& txn, const permalink& who) {
  return std::max(get<table::clearing>(txn, {who}).value_or(cursor_row{}).position,
                  get<table::cleared>(txn, {who}).value_or(cursor_row{}).position);
}

bool is_signed_by_erased(const read_txn& txn, const stored_batch& batch) {
  const auto key = txn.count(table::erased::ref) == 0 ? std::nullopt : find_key(txn, batch.signer());
  return key && is_erased(txn, key->identity);
}

void clear_inbox(write_txn& txn, const permalink& who, inbox_position up_to) {
  if (up_to <= inbox_gone(txn, who))
    return;
  put<table::clearing>(txn, {who}, {up_to});
  count_read(txn, who, up_to);
}

} // namespace signet::storage
