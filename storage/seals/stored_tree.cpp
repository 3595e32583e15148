#include "storage/seals/stored_tree.hpp"

#include "storage/views/pruned.hpp"
#include "storage/tables/tables.hpp"
#include "messages/entries/entry_reader.hpp"
#include "storage/views/runs.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

constexpr std::uint64_t block_leaves = 1U << stored_level;
constexpr std::size_t blocks_remembered = 256;

[[noreturn]] void throw_hole(std::uint64_t index) {
  throw storage_failure(ec::corrupt, "log record " + std::to_string(index) + " is missing; run: signet verify DATA");
}

/// Index of the entry from which on `partly_accepted` is kept; 0: not yet.
log_index kept_since(const read_txn& txn) {
  log_index out{};
  scan<table::sealing_keys>(txn, {}, [&](const id_key<public_key>&, const sealing_key_row& row) {
    if (value(out) == 0 || row.since < out)
      out = row.since;
    return true;
  });
  return out;
}

/// As the lanes tell it, one lookup a message.
leaf_list find_placed(const read_txn& txn, log_index index, const stored_batch& batch) {
  leaf_list out;
  for (std::uint32_t leaf = 0; leaf < batch.size(); ++leaf)
    if (auto header = read_header(batch.body(leaf));
        header && is_placed(txn, index, {batch.signer(), header->recipient}, header->n, leaf))
      out.add(static_cast<std::uint16_t>(leaf));
  return out;
}

leaf_list all_of(std::uint32_t size) {
  leaf_list out;
  for (std::uint32_t leaf = 0; leaf < size; ++leaf)
    out.add(static_cast<std::uint16_t>(leaf));
  return out;
}

std::optional<sealed_batch> find_batch(const read_txn& txn, log_index index, const log_record& record, log_index since) {
  const auto loaded = record.type == 1 ? load_batch(record.payload) : std::nullopt;
  if (!loaded)
    return std::nullopt;
  const auto& batch = loaded->batch;
  sealed_batch out{batch.signer(), batch.proof(), {}, batch.size()};
  if (auto kept = get<table::partly_accepted>(txn, {index}))
    out.accepted = std::move(*kept);
  else
    out.accepted = value(since) != 0 && index > since ? all_of(batch.size()) : find_placed(txn, index, batch);
  return out;
}

digest leaf_of(const digest& record, const std::optional<sealed_batch>& batch) {
  return batch ? event_log_tree::leaf(record, batch->signer, batch->proof, encode(batch->accepted)) : event_log_tree::leaf(record);
}

/// Adds leaves until there are `count`; out[0] is that of record `first`.
void read_leaves(const read_txn& txn, std::uint64_t first, std::size_t count, std::vector<digest>& out) {
  const auto since = kept_since(txn);
  const auto rows = txn.rows_so_far();
  bool before = false;  // a record, whose hash stands in the one behind it
  std::optional<sealed_batch> batch;
  auto next = first + out.size();
  scan<table::log>(txn, encode_key(log_key{log_index{next}}), [&](const log_key& key, const log_record& record) {
    if (value(key.index) != next)
      return false;
    if (before)
      out.push_back(leaf_of(record.previous, batch));
    if (out.size() == count)
      return false;
    before = true;
    batch = find_batch(txn, key.index, record, since);
    txn.forget_rows(rows);
    ++next;
    return true;
  });
  if (out.size() + 1 == count && before)  // the log ends here
    out.push_back(leaf_of(record_hash(log_index{next - 1}, *get<table::log>(txn, {log_index{next - 1}})), batch));
  if (out.size() < count)
    throw_hole(next);
}

digest root_over(std::span<const digest> leaves) {
  if (leaves.size() == 1)
    return leaves.front();
  const auto half = leaves.size() / 2;
  const auto left = root_over(leaves.first(half));
  return event_log_tree::node(left, root_over(leaves.subspan(half)));
}

} // namespace

bytes encode(const leaf_list& accepted) {
  bytes out;
  accepted.encode(out);
  return out;
}

std::optional<sealed_batch> find_sealed_batch(const read_txn& txn, log_index index) {
  if (is_pruned(txn, index))
    return std::nullopt;
  const auto record = get<table::log>(txn, {index});
  if (!record)
    throw_hole(value(index));
  return find_batch(txn, index, *record, kept_since(txn));
}

digest leaf_from_bytes(const read_txn& txn, log_index index) {
  const auto rows = txn.rows_so_far();
  const auto record = get<table::log>(txn, {index});
  if (!record)
    throw_hole(value(index));
  const auto leaf = leaf_of(record_hash(index, *record), find_batch(txn, index, *record, kept_since(txn)));
  txn.forget_rows(rows);  // A caller reads many records in one transaction, and each can have a megabyte.
  return leaf;
}

bool is_placed(const read_txn& txn, log_index index, const lane_id& lane, lane_number n, std::uint32_t leaf) {
  const auto place = find_place(txn, lane, n);
  return place && place->index == index && place->leaf == leaf;
}

std::span<const digest> stored_tree::leaves(const read_txn& txn, std::uint64_t first, std::size_t count) {
  const auto number = first / block_leaves, offset = first % block_leaves;
  if (blocks_.size() >= blocks_remembered && !blocks_.contains(number))
    blocks_.clear();
  auto& block = blocks_[number];
  if (block.size() < offset + count)
    read_leaves(txn, number * block_leaves + 1, offset + count, block);
  return std::span{block}.subspan(offset, count);
}

digest stored_tree::subtree(const read_txn& txn, unsigned level, std::uint64_t number) {
  if (const auto stored = level >= stored_level ? get<table::log_nodes>(txn, {static_cast<std::uint16_t>(level), number}) : std::nullopt)
    return stored->hash;
  const auto first = number << level;
  if (!txn.at_or_after(table::pruned::ref, encode_key(index_key{log_index{first / block_leaves * block_leaves + 1}}))) {
    if (level <= stored_level)
      return root_over(leaves(txn, first, std::size_t{1} << level));
  } else if (const auto pruned = find_pruned(txn, log_index{first + 1}); pruned && pruned->root.level >= level) {
    if (pruned->root.level > level)
      throw_hole(first + 1);
    return pruned->root.hash;
  } else if (level == 0) {
    return leaf_from_bytes(txn, log_index{first + 1});
  }
  const auto left = subtree(txn, level - 1, 2 * number);
  return event_log_tree::node(left, subtree(txn, level - 1, 2 * number + 1));
}

digest stored_tree::root(const read_txn& txn, std::uint64_t size) {
  return log_tree::root<event_log_tree>(log_tree::range{0, size}, [&](unsigned level, std::uint64_t number) { return subtree(txn, level, number); });
}
std::vector<digest> stored_tree::inclusion_path(const read_txn& txn, log_index of, std::uint64_t size) {
  return log_tree::inclusion_path<event_log_tree>(
    value(of) - 1, size, [&](unsigned level, std::uint64_t number) { return subtree(txn, level, number); });
}
std::vector<digest> stored_tree::consistency_path(const read_txn& txn, std::uint64_t old_size, std::uint64_t size) {
  return log_tree::consistency_path<event_log_tree>(
    old_size, size, [&](unsigned level, std::uint64_t number) { return subtree(txn, level, number); });
}

} // namespace signet::storage
