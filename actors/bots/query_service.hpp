#pragma once
// The query service of a node. It runs on every node and needs neither the leader nor the log. For each bot it starts
// up to two query_runners on demand, each with a thread and a host: one for clients, and one for turns and operators.
// So a query that crashes or never ends delays no other bot, and that of a client delays no turn.

#include "actors/bots/hosting/bot_services.hpp"

namespace signet {

/// Connects `services.queries` to the new actor. `find_bots` returns the current supervisor of the bots, whose logs get
/// the output of query handlers; it is called on any thread.
caf::actor spawn_query_service(caf::actor_system& system, bot_services services, std::function<caf::actor()> find_bots);

} // namespace signet
