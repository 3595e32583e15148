#pragma once
// The scheduler of the actors: one queue, and workers that sleep until a job needs one of them.
//
// CAF's own policies do not serve. Idle workers of `stealing` poll, and `sharing` wakes another worker for every
// message, although the sender's worker is usually free a moment later.

#include <caf/actor_system.hpp>

namespace signet {

/// For actor_system_config::module_factories. The actor system owns the result.
caf::actor_system::module* make_scheduler(caf::actor_system& system);

} // namespace signet
