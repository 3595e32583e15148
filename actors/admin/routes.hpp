#pragma once
// The table of admin routes.

#include "actors/admin/admin_server.hpp"

namespace signet {

struct remote_command;
struct running_node;

/// All routes, answered by this node.
std::vector<admin_route> node_routes(const running_node& at);
/// Requires that check_grant has permitted the command.
result<std::string> answer_for_grantee(const running_node& at, const remote_command& command);
/// A GET route of the table with another handler, for a program that relays the answers of a node.
admin_route relayed_route(std::string_view path, std::function<result<std::string>()> handler);

} // namespace signet
