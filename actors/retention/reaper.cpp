#include "actors/retention/reaper.hpp"

#include "actors/supervision/guard.hpp"
#include "messages/util/test_values.hpp"
#include "storage/lmdb/damage.hpp"
#include "storage/retention/restores.hpp"
#include "storage/retention/steps.hpp"
#include "storage/views/pending_erasures.hpp"

namespace signet {
namespace {

using namespace std::chrono_literals;
using reaper_self = reaper_actor::stateful_pointer<reaper_state>;

constexpr auto idle_rest = 500ms, rest_between_steps = 10ms;
/// What is over is gathered for so long: each step is a record that stays.
constexpr std::uint32_t gathered_ms = 3'000;

void propose_step(reaper_self self, wall_ms until, bool from_reserve) {
  const retention_command step{.what = retention_command::kind::step,
                               .place = from_reserve ? storage::small_step_budget : storage::step_budget,
                               .until = until};
  self->request(self->state.services.replica, 10s, propose_entry{share(retention_entry(step)), from_reserve, true})
      .then([=](const entry_result&) { self->delayed_send(self, rest_between_steps, tick_atom_v); },
            [=](const caf::error& why) {
              // Beside a reader freed pages are not used again, and steps would eat the room that the next ones need.
              if (!from_reserve && from_caf(why).code == ec::disk_full && self->state.services.store->readers().empty())
                return propose_step(self, until, true);
              self->delayed_send(self, idle_rest, tick_atom_v);
            });
}

/// `then` gets whether the entry was applied.
void propose_deletion(reaper_self self, bytes entry, const std::function<void(bool)>& then) {
  self->request(self->state.services.replica, 10s, propose_entry{share(std::move(entry)), true, true})
      .then([=](const entry_result& applied) { then(applied.code == ec::ok); },
            [=](const caf::error&) { then(false); });
}

void rest(reaper_self self, bool has_more) {
  const auto& gate = *self->state.services.restored;
  const bool is_restoring = gate.is_closed() && !gate.awaits_operator();
  self->delayed_send(self, has_more || is_restoring ? rest_between_steps : idle_rest, tick_atom_v);
}

void propose_for_gate(reaper_self self, bytes entry) {
  self->request(self->state.services.replica, 10s, propose_entry{share(std::move(entry)), true, true})
      .then(
          [=](const entry_result& applied) {
            self->state.services.restored->take_result(applied.code);
            rest(self, true);
          },
          [=](const caf::error&) { rest(self, false); });
}

void with_store(reaper_self self, const std::function<void(const storage::read_txn&)>& work) {
  try {
    work(self->state.services.store->read());
  } catch (const storage::storage_failure& why) {
    storage::note_damage(why);
    self->state.services.fail_stop(why.what());
  }
}

void step_if_due(reaper_self self, const storage::read_txn& txn, bool searches_on) {
  const auto& services = self->state.services;
  static const std::uint64_t usual_ms = test_value("SIGNET_TEST_RETENTION_STEP_MS", gathered_ms);
  const auto gathered = services.restored->is_closed() ? 1 : usual_ms;
  const auto until =
      storage::is_on_hold(txn) ? before_any_expiry : wall_ms{value(services.clock->sure()) / gathered * gathered};
  if (self->state.now.surely && !searches_on && storage::is_step_due(txn, until))
    return propose_step(self, until, false);
  rest(self, searches_on);
}

void look_for_work(reaper_self self, const storage::read_txn& txn) {
  const auto& services = self->state.services;
  const auto now = services.clock->wall();
  if (const auto who = self->state.now.surely ? storage::find_due_erasure(txn, now) : std::nullopt)
    return propose_deletion(self, retention_entry({.what = retention_command::kind::person, .who = *who, .until = now}),
                            [self](bool is_applied) { rest(self, is_applied); });
  if (auto entry = services.restored->is_closed()
                       ? services.restored->step(txn, *services.clock, self->state.now.majority)
                       : std::nullopt)
    return propose_for_gate(self, std::move(*entry));
  const auto found = self->state.now.surely ? self->state.copies.step(txn) : std::nullopt;
  if (!found)
    return step_if_due(self, txn, self->state.now.surely && !self->state.copies.is_at_end());
  propose_deletion(self, copies_found_entry(*found), [self](bool is_applied) {
    // Copies that are logged late are deleted late. That must not hold up everything else.
    with_store(self, [&](const storage::read_txn& later) {
      step_if_due(self, later, is_applied && !self->state.copies.is_at_end());
    });
  });
}

} // namespace

reaper_actor::behavior_type reaper(reaper_self self, reaper_services services) {
  supervision::guard(self);
  self->state.services = std::move(services);
  self->send(self->state.services.replica, watch_atom_v, caf::actor_cast<caf::actor>(self));
  self->send(self, tick_atom_v);
  return {[self](const leadership& now) { self->state.now = now; },
          [self](tick_atom) { with_store(self, [&](const storage::read_txn& txn) { look_for_work(self, txn); }); }};
}

} // namespace signet
