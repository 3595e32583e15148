#pragma once

#include "messages/admin/node_status.hpp"

namespace signet::cli {

/// For people: what a node says of itself, with the supervision tree if asked.
void show_status(const admin::node_status& picture, bool tree);

} // namespace signet::cli
