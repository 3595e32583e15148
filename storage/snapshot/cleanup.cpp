#include "storage/snapshot/cleanup.hpp"

#include "messages/util/failpoints.hpp"
#include "storage/snapshot/earlier_rows.hpp"
#include "storage/tables/precondition.hpp"
#include "storage/views/pruned.hpp"

namespace signet::storage {
namespace {

/// Returns how many of `rows` are left.
std::size_t delete_pruned(write_txn& txn, log_index base_snapshot, std::size_t rows) {
  for (std::optional<row> found; rows > 0 && (found = txn.at_or_after(table::pending_deletions::ref, {}));) {
    const auto key = decode_key<table::pending_deletions>(*found);
    if (key.index > base_snapshot)
      break;
    const auto stretches = to_bytes(found->value);
    bytes rest;
    for (bytes_view each = stretches; each.size() >= 16; each = each.subspan(16)) {
      auto first = read_u64(each.data());
      const auto last = read_u64(each.data() + 8);
      for (; first <= last && rows > 0; ++first, --rows) {
        const log_index index{first};
        require_before_deleting(index < key.index, "a record is older than the entry that prunes it", index);
        require_before_deleting(is_pruned(txn, index), "the Merkle tree keeps the hash of a pruned record", index);
        erase<table::log>(txn, {index});
      }
      if (first <= last) {
        append_u64(rest, first);
        append_u64(rest, last);
      }
    }
    if (rest.empty())
      erase<table::pending_deletions>(txn, key);
    else
      put<table::pending_deletions>(txn, key, {rest});
    SIGNET_FAILPOINT("folded_deleted");
  }
  return rows;
}

} // namespace

bool snapshot_cleanup::step(write_txn& txn, std::size_t rows) {
  rows = delete_pruned(txn, snapshot_, rows);
  bool more = rows == 0;
  std::vector<bytes> stale;
  txn.scan(table::earlier::ref, bytes{from_}, [&](const row& found) {
    from_ = to_bytes(found.key);
    more = rows-- == 0;
    if (!more && !version_at(found, snapshot_))
      stale.push_back(from_);
    return !more;
  });
  for (const auto& key : stale)
    txn.erase(table::earlier::ref, key);
  return more;
}

} // namespace signet::storage
