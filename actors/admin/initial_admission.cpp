#include "actors/admin/initial_admission.hpp"

#include "actors/admin/node_status.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/entries/entries.hpp"
#include "storage/views/roster.hpp"

namespace signet {

bool awaits_admission_policy(const node_settings& settings, const storage::environment& store) {
  return !settings.admission.empty() && !storage::has_roster_rules(store.read());
}

status record_admission_policy(const running_node& at) {
  if (!awaits_admission_policy(at.settings, at.store))
    return {};
  const auto state = query_replica(at);
  // The rest of the log may have another policy.
  if (state.leader.empty() || state.level < 2 || state.applied_index < state.committed_index || at.listeners.joining)
    return fail(ec::not_leader, "the cluster is still starting; try again");
  roster_change change{.what = roster_change::kind::admission,
                       .rule = static_cast<admission_rule>(std::ranges::find(admission_names, at.settings.admission) -
                                                           admission_names.begin())};
  change.node = at.settings.name;
  return propose_and_wait(at.system, caf::actor_cast<replica_actor>(at.child("replica")), roster_changed_entry(change),
                          true)
      .map([](const auto&) {});
}

bool poll_admission_policy(const running_node& at, std::chrono::milliseconds waited) {
  // The leader may not have this setting.
  if (query_replica(at).leads_surely || waited > std::chrono::seconds{30})
    (void)record_admission_policy(at);
  return !awaits_admission_policy(at.settings, at.store);
}

} // namespace signet
