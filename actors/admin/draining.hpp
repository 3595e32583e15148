#pragma once
// What a node does before it stops.

#include "actors/admin/running_node.hpp"

namespace signet {

/// /readyz says no by now. In the order of the data path: no new clients; the running turns of bots end; another
/// leader, so that nobody waits for an election; goodbye to the clients who are here, who come back elsewhere; then
/// what is gathered is written.
void drain(const running_node& at);

} // namespace signet
