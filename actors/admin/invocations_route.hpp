#pragma once
// The route of messages/admin/invocations.hpp.

#include "actors/admin/running_node.hpp"

namespace signet {

result<std::string> handle_invocations(const running_node& at, const std::string& body);

} // namespace signet
