#pragma once
// The scheduler of the actors: one queue, and workers that sleep until a job needs one of them.
//
// CAF's own policies do not serve. Idle workers of `stealing` poll, and `sharing` wakes another worker for every
// message, although the sender's worker is usually free a moment later.

#include <caf/actor_system.hpp>

namespace signet {

/// For actor_system_config::module_factories. The actor system owns the result.
caf::actor_system::module* make_scheduler(caf::actor_system& system);

/// While this object exists, an actor that this thread makes ready on an idle scheduler is reserved for this thread,
/// which must call run_reserved_actor() before it next waits. That saves the wake-up of a worker.
class reserve_ready_actor {
public:
  /// `actors_max` includes those that it passes a message to.
  explicit reserve_ready_actor(int actors_max);
  ~reserve_ready_actor();
  reserve_ready_actor(const reserve_ready_actor&) = delete;
};

/// Runs the actor that is reserved for this thread, if there is one.
void run_reserved_actor();

} // namespace signet
