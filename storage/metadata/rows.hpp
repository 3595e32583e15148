#pragma once
// REPLICA ROWS: the named rows of table meta that the replica must not forget, besides its log. Integers big-endian.
//   format      format_row: written when the directory is made, and when the level of its log rises
//   identity    cluster id 16 ‖ server id u64 (0: a joining store, which has none yet): whose directory this is
//   store       16 bytes, drawn when the directory is made: tells it from every other, also of the same server
//   hard-state  term u64 ‖ voted for u64
//   members     index u64 ‖ encoded configuration: the newest one that is applied
//   restored    index u64: this store was made from a backup that ended there
//   beginning   snapshot_mark_row: see storage/snapshot/earlier_rows.hpp
//   arriving    loading_row: this store was made from the snapshot of another (storage/snapshot/install.hpp)
// Every function works in the transaction of its caller and throws what the disk throws.

#include "storage/peer/frame.hpp"
#include "storage/tables/tables.hpp"

#include <optional>

namespace signet::storage {

struct placed_configuration {
  log_index index{};
  raft::configuration members;
};
struct identity_of_store {
  cluster_id cluster;
  raft::server_id self{};
  bool operator==(const identity_of_store&) const = default;
};

bool holds_format(const read_txn& txn);
/// Nothing: absent or unreadable.
std::optional<format_row> find_format(const read_txn& txn);
std::optional<identity_of_store> find_identity(const read_txn& txn);
std::optional<peer::store_id> find_store_id(const read_txn& txn);
std::optional<raft::hard_state> find_hard_state(const read_txn& txn);
std::optional<placed_configuration> find_members(const read_txn& txn);
std::optional<log_index> find_restored(const read_txn& txn);
/// This node votes alone, and its log is applied to the end: nobody else can have committed anything.
bool holds_all_that_is_committed(const read_txn& txn);

/// As the level of the applied state wants it.
void put_format(write_txn& txn);
void put_identity(write_txn& txn, const identity_of_store& what);
void put_store_id(write_txn& txn, const peer::store_id& what);
void put_hard_state(write_txn& txn, const raft::hard_state& what);
/// `encoded` is the payload of the change entry at `index`.
void put_members(write_txn& txn, log_index index, bytes_view encoded);
void put_restored(write_txn& txn, log_index index);

} // namespace signet::storage
