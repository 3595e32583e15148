#pragma once
// The admin route /cluster; see messages/admin/cluster.hpp. The replica answers, and this node adds the zones.

#include "actors/admin/running_node.hpp"

namespace signet {

result<std::string> handle_cluster(const running_node& at, const std::string& body);

} // namespace signet
