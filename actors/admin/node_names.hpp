#pragma once
// Detects a mistyped node name in a request that changes the cluster.

#include "messages/admin/cluster.hpp"
#include "storage/lmdb/environment.hpp"
#include "storage/setup/settings.hpp"

namespace signet {

/// Fails with ec::configuration, and lists the known names, unless the node table or the cluster's state names `node`.
status check_node_name(const std::string& node, const std::vector<cluster_node>& table,
                       const admin::cluster::state& cluster);

/// Whether a Raft configuration in the log names `node`. The log has no index of configurations, so only its first
/// records and those before the latest membership change are searched.
bool was_member(const storage::read_txn& txn, const std::string& node);

} // namespace signet
