#include "actors/retention/reaper.hpp"

#include "actors/supervision/guard.hpp"
#include "storage/forgetting/steps.hpp"
#include "storage/lmdb/damage.hpp"

namespace signet {
namespace {

using namespace std::chrono_literals;
using reaper_self = reaper_actor::stateful_pointer<reaper_state>;

constexpr auto idle_rest = 500ms, rest_between_steps = 10ms;
/// What is over is gathered for so long: each step is a record that stays.
constexpr std::uint64_t gathered_ms = 3'000;

void propose_step(reaper_self self, wall_ms until, bool from_reserve) {
  const forgetting step{.what = forgetting::kind::step, .place = from_reserve ? storage::small_step_budget : storage::step_budget, .until = until};
  self->request(self->state.services.replica, 10s, propose_entry{share(forgetting_entry(step)), from_reserve, true})
    .then([=](const entry_result&) { self->delayed_send(self, rest_between_steps, tick_atom_v); },
          [=](const caf::error& why) {
            // Beside a reader freed pages are not used again, and steps would eat the room that the next ones need.
            if (!from_reserve && from_caf(why).code == ec::disk_full && self->state.services.store->readers().empty())
              return propose_step(self, until, true);
            self->delayed_send(self, idle_rest, tick_atom_v);
          });
}

void look_for_work(reaper_self self) {
  const auto& services = self->state.services;
  const wall_ms until{value(services.clock->sure()) / gathered_ms * gathered_ms};
  try {
    if (self->state.leads && storage::is_step_due(services.store->read(), until))
      return propose_step(self, until, false);
    self->delayed_send(self, idle_rest, tick_atom_v);
  } catch (const storage::storage_failure& why) {
    storage::note_damage(why);
    services.fail_stop(why.what());
  }
}

} // namespace

reaper_actor::behavior_type reaper(reaper_self self, reaper_services services) {
  supervision::guard(self);
  self->state.services = std::move(services);
  self->send(self->state.services.replica, watch_atom_v, caf::actor_cast<caf::actor>(self));
  self->send(self, tick_atom_v);
  return {[self](const leadership& now) { self->state.leads = now.surely; }, [self](tick_atom) { look_for_work(self); }};
}

} // namespace signet
