#pragma once
// BOTS: the supervisor of a node's bots, as a child of the node's tree. It stands behind REPLICA and FAN-OUT, whose
// handles its bots hold. It never gives up: a bot that keeps failing waits longer and longer (1 s doubling to 60 s), and
// neither its neighbours nor the node end because of it.
//
// Its first child is the KEEPER: it follows the log, and starts a runner for each bot that is deployed. Where this node leads
// it also deploys the trusted programs that are wanted, if they are not there.

#include "actors/bots/bot_runner.hpp"

namespace signet {

/// `services` is called at each start of the supervisor: take the handles from `at`. `wanted`: of the trusted programs, by name.
supervision::child_spec bots_child(std::string id, std::function<bot_services(supervision::starting& at)> services,
                                   std::vector<std::string> wanted);

/// Passes the frames of other nodes on to the runners. Before the links run; `runners` outlives them.
void listen_for_bots(class peering& peers, const supervision::directory& runners);

} // namespace signet
