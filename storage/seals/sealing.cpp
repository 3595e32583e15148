#include "storage/seals/sealing.hpp"

#include "storage/views/pruned.hpp"
#include "storage/log/times.hpp"
#include "messages/entries/entry_reader.hpp"
#include "storage/views/read.hpp"

#include <algorithm>

namespace signet::storage {
namespace {

constexpr std::uint64_t records_per_transaction = 256;

std::optional<std::pair<log_index, tree_head_row>> newest_row(const read_txn& txn) {
  const auto found = txn.last_with_prefix(table::tree_heads::ref, {});
  if (!found)
    return std::nullopt;
  return std::pair{decode_key<table::tree_heads>(*found).index, decode_value<table::tree_heads>(*found)};
}

/// Its time counts, and the next one is not below it.
bool time_counts(const read_txn& txn, const tree_head_row& row) {
  const auto set = find_clock_set(txn);
  return !set || row.index > set->index;
}

tree_head head_of(const read_txn& txn, log_index size, const tree_head_row& row) {
  return {find_cluster(txn).value_or(cluster_id{}), value(size), row.root, row.time, row.key, row.proof};
}

bool names_leaf(const leaf_list& all, std::uint32_t leaf) {
  return std::any_of(all.begin(), all.end(), [&](const leaf_range& range) { return leaf >= range.first && leaf - range.first < range.count; });
}

/// The roots of the subtrees that are complete now and were not before; lower levels first, from which the higher ones follow.
void write_nodes(write_txn& txn, stored_tree& tree, std::uint64_t old_size, std::uint64_t size) {
  for (auto level = stored_level; size >> level != 0; ++level)
    for (auto number = old_size >> level; number < size >> level; ++number)
      put<table::log_nodes>(txn, {static_cast<std::uint16_t>(level), number}, {tree.subtree(txn, level, number)});
}

} // namespace

// ---- apply -----------------------------------------------------------------------------------------------------------

void keep_acceptance(write_txn& txn, log_index index, const entry_content& entry, std::span<const outcome> outcomes) {
  const auto* committed = std::get_if<committed_content>(&entry.what);
  if (!std::holds_alternative<batch_content>(entry.what) && (!committed || committed->batch.empty()))
    return;
  const auto is_accepted = [](const outcome& each) { return each.code == outcome_code::accepted; };
  if ((!outcomes.empty() && std::all_of(outcomes.begin(), outcomes.end(), is_accepted)) || txn.count(table::sealing_keys::ref) == 0)
    return;
  leaf_list accepted;
  for (std::size_t leaf = 0; leaf < outcomes.size(); ++leaf)
    if (is_accepted(outcomes[leaf]))
      accepted.add(static_cast<std::uint16_t>(leaf));
  put<table::partly_accepted>(txn, {index}, accepted);
}

ec name_sealing_key(write_txn& txn, log_index index, const cluster_id& cluster, const sealing_key_claim& claim) {
  if (!verify(claim, cluster))
    return ec::bad_signature;
  if (const auto standing = get<table::sealing_keys>(txn, {claim.key}))
    return standing->node != claim.node ? ec::key_collision : value(standing->ended) != 0 ? ec::revoked_key : ec::ok;
  for (auto& [key, row] : read_sealing_keys(txn))
    if (row.node == claim.node && value(row.ended) == 0) {
      row.ended = index;
      put<table::sealing_keys>(txn, {key}, row);
    }
  put<table::sealing_keys>(txn, {claim.key}, {claim.node, claim.by_key, claim.by_node, index, {}});
  return ec::ok;
}

ec take_tree_head(write_txn& txn, log_index index, const cluster_id& cluster, tree_head head) {
  head.cluster = cluster;
  const auto key = get<table::sealing_keys>(txn, {head.key});
  if (!key || value(key->ended) != 0)
    return ec::not_authorized;
  const auto before = newest_row(txn);
  const auto old_size = before ? value(before->first) : 0;
  if (head.size <= old_size || (before && head.time < before->second.time && time_counts(txn, before->second)))
    return ec::version_conflict;
  if (head.size >= value(index) || head.size - old_size > tree_growth_max)
    return ec::too_large;
  if (!verify(head))
    return ec::bad_signature;
  stored_tree tree;
  if (tree.root(txn, head.size) != head.root)
    return ec::corrupt;
  write_nodes(txn, tree, old_size, head.size);
  put<table::tree_heads>(txn, {log_index{head.size}}, {head.root, head.time, head.key, head.proof, index});
  return ec::ok;
}

// ---- questions -------------------------------------------------------------------------------------------------------

std::optional<tree_head> find_tree_head(const read_txn& txn) {
  const auto newest = newest_row(txn);
  return newest ? std::optional{head_of(txn, newest->first, newest->second)} : std::nullopt;
}
std::optional<tree_head> find_tree_head_over(const read_txn& txn, log_index index) {
  const auto found = txn.at_or_after(table::tree_heads::ref, encode_key(index_key{index}));
  if (!found)
    return std::nullopt;
  return head_of(txn, decode_key<table::tree_heads>(*found).index, decode_value<table::tree_heads>(*found));
}

std::vector<sealing_key_found> read_sealing_keys(const read_txn& txn) {
  std::vector<sealing_key_found> out;
  scan<table::sealing_keys>(txn, {}, [&](const id_key<public_key>& key, const sealing_key_row& row) {
    out.push_back({key.id, row});
    return true;
  });
  return out;
}

std::optional<sealing_key_claim> find_claim(const read_txn& txn, const public_key& key) {
  const auto row = get<table::sealing_keys>(txn, {key});
  return row ? std::optional{sealing_key_claim{key, row->node, row->by_key, row->by_node}} : std::nullopt;
}

std::optional<seal> make_seal(const read_txn& txn, stored_tree& tree, log_index index, std::uint32_t leaf) {
  const auto head = find_tree_head_over(txn, index);
  const auto sealed = head ? find_sealed_batch(txn, index) : std::nullopt;
  if (!sealed || !names_leaf(sealed->accepted, leaf))
    return std::nullopt;
  const auto loaded = load_batch(txn, index);
  const std::uint32_t chosen[] = {leaf};
  seal out;
  out.message = loaded.batch.link(leaf);
  out.leaf = leaf;
  out.leaf_count = loaded.batch.size();
  out.batch_path = loaded.batch.tree().proof(chosen);
  out.signer = sealed->signer;
  out.proof = sealed->proof;
  out.index = index;
  out.record = record_hash(index, *get<table::log>(txn, {index}));
  out.accepted = encode(sealed->accepted);
  out.path = tree.inclusion_path(txn, index, head->size);
  out.head = *head;
  out.vouched = find_claim(txn, head->key);
  return out;
}

std::optional<message_place> find_accepted(const read_txn& txn, const link& message, log_index& from, std::size_t entries_max) {
  for (; entries_max > 0 && value(from) > 0; --entries_max, from = previous_kept(txn, from)) {
    const auto record = is_pruned(txn, from) ? std::nullopt : get<table::log>(txn, {from});
    const auto loaded = record && record->type == 1 ? load_batch(record->payload) : std::nullopt;
    for (std::uint32_t leaf = 0; loaded && leaf < loaded->batch.size(); ++leaf)
      if (loaded->batch.link(leaf) == message && names_leaf(find_sealed_batch(txn, from)->accepted, leaf))
        return message_place{from, leaf};
  }
  return std::nullopt;
}

sealing_picture read_sealing(const read_txn& txn, const public_key& key) {
  sealing_picture out;
  out.cluster = find_cluster(txn).value_or(cluster_id{});
  const auto applied = read_applied(txn);
  out.applied = applied.index;
  if (const auto newest = newest_row(txn)) {
    out.size = value(newest->first);
    out.time = newest->second.time;
    out.time_min = time_counts(txn, newest->second) ? out.time : wall_ms{};
  }
  if (const auto standing = get<table::sealing_keys>(txn, {key}))
    out.key_stands = value(standing->ended) == 0;
  scan<table::log>(txn, encode_key(log_key{log_index{out.size + 1}}), [&](const log_key& at, const log_record& record) {
    if (at.index > out.applied || record.type != 1)
      return at.index <= out.applied;
    const aligned_bytes copy{record.payload};
    const auto entry = read_entry(copy.view());
    if (!entry || entry->kind != entry_kind::tree_head_signed)
      out.waits_since = entry ? entry->time : applied.last_time;
    return !out.waits_since;
  });
  return out;
}

result<digest> root_to_sign(const environment& store, std::uint64_t size) {
  stored_tree tree;
  log_tree::accumulator<event_log_tree> again;
  digest root;
  {
    const auto txn = store.read();
    const auto before = find_tree_head(txn);
    root = tree.root(txn, size);
    if (before) {
      again = log_tree::accumulator<event_log_tree>{
        before->size, [&](unsigned level, std::uint64_t number) { return tree.subtree(txn, level, number); }};
      if (again.root() != before->root || !log_tree::is_consistent<event_log_tree>(before->size, before->root, size, root,
                                                                                   tree.consistency_path(txn, before->size, size)))
        return fail(ec::corrupt, "the log does not extend the tree head of size " + std::to_string(before->size));
    }
  }
  while (again.size() < size) {
    const auto txn = store.read();
    for (auto left = records_per_transaction; left > 0 && again.size() < size; --left)
      again.add(leaf_from_bytes(txn, log_index{again.size() + 1}));
  }
  if (again.root() != root)
    return fail(ec::corrupt, "two ways to compute the root of the first " + std::to_string(size) + " records do not agree");
  return root;
}

} // namespace signet::storage
