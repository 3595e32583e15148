#pragma once
// The Merkle tree over the event log as this node holds it (messages/envelope/seal.hpp says what it is). Only complete subtrees of
// 256 leaves and more are stored, as far as the newest tree head reaches; all else is computed from log records, whose hashes
// the records behind them hold. So an entry costs nothing here, and a store that is older than its seals has them too.

#include "messages/envelope/seal.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/tables/row_parts.hpp"
#include "storage/views/pruned.hpp"

#include <map>
#include <optional>
#include <vector>

namespace signet::storage {

/// What a record adds to its leaf, if it holds a batch.
struct sealed_batch {
  public_key signer;
  signature proof;
  leaf_list accepted;
  std::uint32_t size = 0;  ///< messages in the batch
};
/// Of an entry that is applied. Nothing: it holds no batch, or none that can be read, or is pruned.
std::optional<sealed_batch> find_sealed_batch(const read_txn& txn, log_index index);
bytes encode(const leaf_list& accepted);

/// The leaf of one record, from its bytes and nothing else: the record is hashed again.
digest leaf_from_bytes(const read_txn& txn, log_index index);

/// Whether this entry placed the message n of that lane: its lane's run says so.
bool is_placed(const read_txn& txn, log_index index, const lane_id& lane, lane_number n, std::uint32_t leaf);

/// Remembers leaves that it has read: those of applied entries never change. Sizes and indexes must be applied, and not pruned. For one thread;
/// throws storage_failure (corrupt) where the log has a hole.
class stored_tree {
public:
  digest root(const read_txn& txn, std::uint64_t size);
  std::vector<digest> inclusion_path(const read_txn& txn, log_index of, std::uint64_t size);
  /// 0 < old_size <= size.
  std::vector<digest> consistency_path(const read_txn& txn, std::uint64_t old_size, std::uint64_t size);
  /// Over the leaves [number << level, (number + 1) << level).
  digest subtree(const read_txn& txn, unsigned level, std::uint64_t number);

private:
  std::span<const digest> leaves(const read_txn& txn, std::uint64_t first, std::size_t count);
  std::map<std::uint64_t, std::vector<digest>> blocks_;  ///< by number: the first leaves of each, up to 256
};

} // namespace signet::storage
