#pragma once
// POST /actors. The requests are those of messages/admin/actors.hpp.

#include "actors/admin/running_node.hpp"

namespace signet {

/// `by`: see timers::operator_order.
result<std::string> handle_actors(const running_node& at, const digest& by, const std::string& body);

} // namespace signet
