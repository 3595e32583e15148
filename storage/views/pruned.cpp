#include "storage/views/pruned.hpp"
#include "messages/envelope/seal.hpp"

namespace signet::storage {

folding_row read_folding(const read_txn& txn) { return read_named<table::state, folding_row>(txn, "folding"); }

void put_folding(write_txn& txn, const folding_row& what) { put_named<table::state>(txn, "folding", what); }

std::optional<folded_stretch> find_folded(const read_txn& txn, log_index index) {
  const auto found = has_folded(txn) ? txn.at_or_after(table::folded::ref, encode_key(index_key{index})) : std::nullopt;
  if (!found)
    return std::nullopt;
  const folded_stretch out{decode_key<table::folded>(*found).index, decode_value<table::folded>(*found)};
  return out.first() <= index ? std::optional{out} : std::nullopt;
}

log_index next_kept(const read_txn& txn, log_index index) {
  while (const auto stretch = find_folded(txn, next(index)))
    index = stretch->last;
  return next(index);
}

log_index previous_kept(const read_txn& txn, log_index index) {
  while (const auto stretch = find_folded(txn, log_index{value(index) - 1}))
    index = stretch->first();
  return log_index{value(index) - 1};
}

bool has_root(const read_txn& txn, std::uint64_t size) {
  const auto stretch = find_folded(txn, log_index{size});
  return !stretch || value(stretch->last) == size;
}

void fold_leaf(write_txn& txn, log_index index, const digest& leaf) {
  folded_row root{0, leaf};
  auto number = value(index) - 1;
  const auto end_of = [&](std::uint64_t subtree) { return index_key{log_index{(subtree + 1) << root.level}}; };
  for (std::optional<folded_row> beside;
       (beside = get<table::folded>(txn, end_of(number ^ 1))) && beside->level == root.level;) {
    erase<table::folded>(txn, end_of(number ^ 1));
    root.hash =
        number % 2 == 0 ? event_log_tree::node(root.hash, beside->hash) : event_log_tree::node(beside->hash, root.hash);
    number /= 2;
    if (++root.level >= stored_level)
      erase<table::log_nodes>(txn, {root.level, number});
  }
  put<table::folded>(txn, end_of(number), root);
}

void stir(write_txn& txn, log_index index) {
  if (index <= read_folding(txn).front && !is_folded(txn, index))
    put<table::stirred>(txn, {index}, {});
}

} // namespace signet::storage
