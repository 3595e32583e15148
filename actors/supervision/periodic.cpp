#include "actors/supervision/periodic.hpp"

#include "actors/supervision/guard.hpp"

#include <caf/actor_system.hpp>

namespace signet::supervision {

child_spec periodic(std::string id, std::chrono::microseconds first_pause,
                    std::function<std::chrono::microseconds()> run) {
  const auto behave = [first_pause,
                       run = std::move(run)](periodic_actor::pointer self) -> periodic_actor::behavior_type {
    guard(self);
    self->delayed_send(self, first_pause, tick_atom_v);
    return {[self, run](tick_atom) { self->delayed_send(self, run(), tick_atom_v); }};
  };
  return worker(std::move(id), "job", [behave](starting& at) { return at.self().spawn<caf::detached>(behave); });
}

} // namespace signet::supervision
