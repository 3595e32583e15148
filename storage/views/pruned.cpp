#include "storage/views/pruned.hpp"
#include "messages/envelope/seal.hpp"

namespace signet::storage {

pruning_row read_pruning(const read_txn& txn) { return read_named<table::state, pruning_row>(txn, "folding"); }

void put_pruning(write_txn& txn, const pruning_row& what) { put_named<table::state>(txn, "folding", what); }

std::optional<pruned_range> find_pruned(const read_txn& txn, log_index index) {
  const auto found = has_pruned(txn) ? txn.at_or_after(table::pruned::ref, encode_key(index_key{index})) : std::nullopt;
  if (!found)
    return std::nullopt;
  const pruned_range out{decode_key<table::pruned>(*found).index, decode_value<table::pruned>(*found)};
  return out.first() <= index ? std::optional{out} : std::nullopt;
}

log_index next_kept(const read_txn& txn, log_index index) {
  while (const auto stretch = find_pruned(txn, next(index)))
    index = stretch->last;
  return next(index);
}

log_index previous_kept(const read_txn& txn, log_index index) {
  while (const auto stretch = find_pruned(txn, log_index{value(index) - 1}))
    index = stretch->first();
  return log_index{value(index) - 1};
}

bool has_root(const read_txn& txn, std::uint64_t size) {
  const auto stretch = find_pruned(txn, log_index{size});
  return !stretch || value(stretch->last) == size;
}

void prune_leaf(write_txn& txn, log_index index, const digest& leaf) {
  pruned_row root{0, leaf};
  auto number = value(index) - 1;
  const auto end_of = [&](std::uint64_t subtree) { return index_key{log_index{(subtree + 1) << root.level}}; };
  for (std::optional<pruned_row> beside;
       (beside = get<table::pruned>(txn, end_of(number ^ 1))) && beside->level == root.level;) {
    erase<table::pruned>(txn, end_of(number ^ 1));
    root.hash =
        number % 2 == 0 ? event_log_tree::node(root.hash, beside->hash) : event_log_tree::node(beside->hash, root.hash);
    number /= 2;
    if (++root.level >= stored_level)
      erase<table::log_nodes>(txn, {root.level, number});
  }
  put<table::pruned>(txn, end_of(number), root);
}

void mark_for_revisit(write_txn& txn, log_index index) {
  if (index <= read_pruning(txn).front && !is_pruned(txn, index))
    put<table::revisits>(txn, {index}, {});
}

} // namespace signet::storage
