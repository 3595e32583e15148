#pragma once
// Log entries that a node proposes without a request.

#include "actors/admin/running_node.hpp"

namespace signet {

/// On the leader, sets the time of the log back after a wrong clock was corrected. Call it about once a second.
void correct_log_time(const running_node& at);
/// Records this node's key, and that it knows those of the other nodes. Call it about once a second.
void vouch_for_members(const running_node& at);

} // namespace signet
