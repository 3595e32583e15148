#pragma once
// What the nodes of a cluster say of each other's keys. Each tells its own, and vouches for those of the others as long
// as they are members.
#include "messages/entries/entries.hpp"
#include "storage/tables/tables.hpp"

namespace signet::storage {

/// ok; bad_signature, also when it is over.
ec take_voucher(write_txn& txn, const cluster_id& cluster, wall_ms now, const node_vouched& what);
/// Those that are not over.
std::vector<voucher> read_vouchers(const read_txn& txn, wall_ms now);
/// What node `self` has yet to say, or to say again soon, of itself and of these nodes.
std::vector<node_vouched> missing_vouchers(const read_txn& txn, const std::string& self, const signing_key& key,
                                           std::span<const std::string> nodes, wall_ms now);

} // namespace signet::storage
