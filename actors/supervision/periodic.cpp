#include "actors/supervision/periodic.hpp"

#include "actors/supervision/guard.hpp"

#include <caf/actor_system.hpp>

namespace signet::supervision {
namespace {

periodic_actor::behavior_type run_periodically(periodic_actor::pointer self, std::chrono::microseconds first_pause,
                                               const periodic_job& run) {
  guard(self);
  self->delayed_send(self, first_pause, tick_atom_v);
  return {[self, run](tick_atom) { self->delayed_send(self, run(), tick_atom_v); }};
}

} // namespace

child_spec periodic(std::string id, std::chrono::microseconds first_pause, periodic_job run) {
  return worker(std::move(id), "job", [first_pause, run = std::move(run)](starting& at) {
    return at.self().spawn<caf::detached>(run_periodically, first_pause, run);
  });
}

} // namespace signet::supervision
