#pragma once

#include "actors/admin/running_node.hpp"

namespace signet {

/// See messages/admin/restore.hpp.
result<std::string> handle_restore(const running_node& at, const std::string& body);

} // namespace signet
