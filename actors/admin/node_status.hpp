#pragma once
// NODE STATUS: how a node is, gathered from its actors and its store. Any thread; each of these may block for seconds.

#include "actors/admin/running_node.hpp"
#include "messages/admin/node_status.hpp"

namespace signet {

std::string status_json(const running_node& at);
std::string metrics_of(const running_node& at);
/// A line of text for a health check; the error says why the check fails.
result<std::string> check_alive(const running_node& at);
result<std::string> check_ready(const running_node& at);
/// Not present if the replica does not answer.
field_group<admin::replica_status> query_replica(const running_node& at);

} // namespace signet
