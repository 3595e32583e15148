#pragma once
// The admin route /retention; see messages/admin/retention.hpp.

#include "actors/admin/running_node.hpp"
#include "messages/admin/retention.hpp"

namespace signet {

result<std::string> handle_retention(const running_node& at, const std::string& body);
admin::retention::state retention_status(const running_node& at);

} // namespace signet
