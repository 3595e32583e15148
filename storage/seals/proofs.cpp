#include "storage/seals/proofs.hpp"

#include "storage/views/pruned.hpp"
#include "storage/seals/sealing.hpp"
#include "storage/views/read.hpp"
#include "storage/views/runs.hpp"

namespace signet::storage {
namespace {

std::optional<std::uint32_t> find_leaf(const read_txn& txn, const permalink& who, const seal_request& request) {
  const auto sealed = find_sealed_batch(txn, request.index);
  if (!sealed || sealed->accepted.size() == 0)
    return std::nullopt;
  const auto loaded = load_batch(txn, request.index);
  for (std::size_t i = 0; i < sealed->accepted.size(); ++i) {
    const std::uint32_t leaf = sealed->accepted.at(i);
    const auto header = read_header(loaded.batch.body(leaf));
    // Whose it is comes first: no time is spent on the links of others, so none can be measured.
    const bool is_reader = header && (header->recipient == to_many ? value(position_of(txn, who, request.index, leaf)) != 0 : header->recipient == who);
    if (header && (header->author == who || is_reader) && (!request.message || loaded.batch.link(leaf) == *request.message))
      return leaf;
  }
  return std::nullopt;
}

} // namespace

std::expected<seal, proof_problem> find_seal(const read_txn& txn, stored_tree& tree, const permalink& who, const seal_request& request) {
  if (request.index > read_applied(txn).index)
    return std::unexpected(proof_problem::behind);
  if (value(request.index) == 0 ? has_pruned(txn) : is_pruned(txn, request.index))  // receipts name 0 for what is pruned
    return std::unexpected(proof_problem::pruned);
  const auto leaf = value(request.index) > 0 ? find_leaf(txn, who, request) : std::nullopt;
  if (!leaf)
    return std::unexpected(proof_problem::not_found);
  if (auto made = make_seal(txn, tree, request.index, *leaf))
    return std::move(*made);
  return std::unexpected(proof_problem::not_sealed);
}

std::expected<consistency_proof, proof_problem> find_consistency_proof(const read_txn& txn, stored_tree& tree, const consistency_request& request) {
  const auto newest = find_tree_head(txn);
  if (!newest)
    return std::unexpected(proof_problem::not_sealed);
  if (newest->size < request.old_size)
    return std::unexpected(proof_problem::behind);
  if (!has_root(txn, request.old_size))
    return std::unexpected(proof_problem::pruned);
  consistency_proof out{request.old_size, {}, *newest, find_claim(txn, newest->key)};
  if (request.old_size > 0)
    out.path = tree.consistency_path(txn, request.old_size, newest->size);
  return out;
}

} // namespace signet::storage
