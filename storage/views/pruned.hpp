#pragma once
// PRUNED: records that nobody needs any more. Of each stretch of them the roots of its subtrees stay, so the tree over
// the log is what it was. They lie in table `log` until the snapshot has moved past the entry that pruned them. No
// decision may look at them.

#include "storage/tables/tables.hpp"

namespace signet::storage {

/// Subtrees of the tree over the log from this level up are stored.
inline constexpr unsigned stored_level = 8;

pruning_row read_pruning(const read_txn& txn);
void put_pruning(write_txn& txn, const pruning_row& what);

/// A row of table `pruned`.
struct pruned_range {
  log_index last{};
  pruned_row root;
  log_index first() const { return log_index{value(last) + 1 - (std::uint64_t{1} << root.level)}; }
};
/// That which holds this record.
std::optional<pruned_range> find_pruned(const read_txn& txn, log_index index);
inline bool is_pruned(const read_txn& txn, log_index index) { return find_pruned(txn, index).has_value(); }
inline bool has_pruned(const read_txn& txn) { return txn.count(table::pruned::ref) > 0; }
/// The first record behind `index` that is not pruned, and the last one before it (0: none).
log_index next_kept(const read_txn& txn, log_index index);
log_index previous_kept(const read_txn& txn, log_index index);
/// Whether the root over the first `size` records can still be computed.
bool has_root(const read_txn& txn, std::uint64_t size);

void prune_leaf(write_txn& txn, log_index index, const digest& leaf);
/// Something that has kept this record may be over.
void mark_for_revisit(write_txn& txn, log_index index);

} // namespace signet::storage
