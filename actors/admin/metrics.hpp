#pragma once
// METRICS: a node's status in Prometheus' text format.
//
// What is exported stands in metrics.cpp. Labels come from a closed list: node names of cluster.conf, names of
// bots, kinds and tables of this program. No identity, key, client id, address or topic ever becomes a label, so whoever
// may read metrics learns how much happens, and not between whom.

#include "messages/admin/node_status.hpp"

#include <string>

namespace signet {

/// Parts of `status` that are missing (an actor did not answer) are left out.
std::string metrics_text(const admin::node_status& status);

/// Of this process, for a status.
admin::process_status process_picture();

} // namespace signet
