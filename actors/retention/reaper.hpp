#pragma once
// REAPER: on the node that leads, proposes a step (storage/retention/steps.hpp) whenever one has work. A step too many
// does no harm. Before each step it logs the copies that bots have made (storage/retention/copies.hpp), so that the
// step reaches them. It also finishes pending erasures. On every node it steps the restore gate.

#include "actors/clock/node_clock.hpp"
#include "actors/retention/restore_gate.hpp"
#include "messages/actors.hpp"
#include "storage/lmdb/environment.hpp"

#include <caf/all.hpp>

namespace signet {

/// Pointers outlive the actor.
struct reaper_services {
  const storage::environment* store = nullptr;
  replica_actor replica;
  node_clock* clock = nullptr;
  restore_gate* restored = nullptr;
  /// Called when a row of the store is not what was written; must end the process.
  std::function<void(const std::string&)> fail_stop;
};

struct reaper_state {
  static inline const char* name = "reaper";
  reaper_services services;
  leadership now;
  storage::copy_search copies;
};

reaper_actor::behavior_type reaper(reaper_actor::stateful_pointer<reaper_state> self, reaper_services services);

} // namespace signet
