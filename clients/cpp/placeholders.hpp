#pragma once
// A placeholder stands in a lane for an accepted message whose contents its author must not keep. If a restore loses
// that message, the ones before it can then be sent again as they were, and the later ones with new numbers.

#include "clients/cpp/home.hpp"

namespace signet::client_core {

/// It keeps the number, the link, the predecessor and the times.
lane_file::pending placeholder_for(const lane_file::pending& message);
/// This hashes the message, because a placeholder is one that does not match its link.
bool is_placeholder(const lane_file::pending& message);

} // namespace signet::client_core
