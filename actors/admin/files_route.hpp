#pragma once
// The admin route /files; see messages/admin/files.hpp.

#include "actors/admin/running_node.hpp"

namespace signet {

result<std::string> handle_files(const running_node& at, const std::string& body);

} // namespace signet
