#pragma once
// The admin route /roster; see messages/admin/roster.hpp.

#include "actors/admin/running_node.hpp"

namespace signet {

result<std::string> handle_roster(const running_node& at, const std::string& body);

} // namespace signet
