#include "actors/admin/initial_admission.hpp"

#include "actors/admin/node_status.hpp"
#include "actors/listeners/client_listeners.hpp"
#include "actors/replica/propose_and_wait.hpp"
#include "messages/entries/entries.hpp"
#include "storage/views/read.hpp"
#include "storage/views/roster.hpp"

namespace signet {
namespace {

admission_rule configured_policy(const node_settings& settings) {
  return static_cast<admission_rule>(std::ranges::find(admission_names, settings.admission) - admission_names.begin());
}

} // namespace

std::optional<admission_rule> founding_policy(const node_settings& settings, bool is_open_by_default) {
  if (!settings.admission.empty())
    return configured_policy(settings);
  return is_open_by_default ? std::nullopt : std::optional{admission_rule::invitation};
}

bytes admission_policy_entry(const node_settings& settings, admission_rule rule) {
  return roster_changed_entry({.what = roster_change::kind::admission, .node = settings.name, .rule = rule});
}

bool awaits_first_invitation(const storage::environment& store, std::optional<admission_rule> founding) {
  const auto txn = store.read();
  const auto policy = storage::find_cluster(txn) ? storage::read_roster_rules(txn).admission : founding;
  return policy == admission_rule::invitation && !txn.at_or_after(storage::table::invitations::ref, {});
}

bool awaits_admission_policy(const node_settings& settings, const storage::environment& store) {
  return !settings.admission.empty() && !storage::has_roster_rules(store.read());
}

status record_admission_policy(const running_node& at) {
  if (!awaits_admission_policy(at.settings, at.store))
    return {};
  const auto state = query_replica(at);
  // The rest of the log may have another policy.
  if (state.leader.empty() || state.applied_index < state.committed_index || at.listeners.joining)
    return fail(ec::not_leader, "the cluster is still starting; try again");
  return propose_and_wait(at.system, caf::actor_cast<replica_actor>(at.child("replica")),
                          admission_policy_entry(at.settings, configured_policy(at.settings)), true)
      .transform([](const auto&) {});
}

bool poll_admission_policy(const running_node& at, std::chrono::milliseconds waited) {
  // The leader may not have this setting.
  if (query_replica(at).leads_surely || waited > std::chrono::seconds{30})
    (void)record_admission_policy(at);
  return !awaits_admission_policy(at.settings, at.store);
}

} // namespace signet
