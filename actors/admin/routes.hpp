#pragma once
// NODE ORDERS: what an operator says to a node goes to the desk that knows it; two things the node tells the log
// unasked.

#include "actors/admin/admin_server.hpp"
#include "actors/admin/running_node.hpp"

namespace signet {

admin_answers answers_of(const running_node& at);
/// About once a second.
void correct_log_time(const running_node& at);
/// Once a second: tells the log this node's key, and that it knows those of the other members.
void vouch_for_members(const running_node& at);
/// At the start.
void record_restore(const running_node& at);
/// A request of actors/replica/operator_desk.hpp. Blocks.
result<std::string> forward_cluster_request(const running_node& at, const std::string& text);

} // namespace signet
