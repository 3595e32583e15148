#pragma once
// cluster.admission. A new cluster gets its policy with the first entries of its log. An existing cluster whose log has
// no policy is open; if the setting names one, its nodes serve no client until the log has it.

#include "actors/admin/running_node.hpp"
#include "messages/entries/roster.hpp"

namespace signet {

/// The policy for a new cluster. None: it is open, and a later cluster.admission still applies.
std::optional<admission_rule> founding_policy(const node_settings& settings, bool is_open_by_default);
bytes admission_policy_entry(const node_settings& settings, admission_rule rule);
/// Whether the cluster admits by invitation, or will once it is founded, and has never made one.
bool awaits_first_invitation(const storage::environment& store, std::optional<admission_rule> founding);

bool awaits_admission_policy(const node_settings& settings, const storage::environment& store);
/// Proposes the policy unless the log has one, and waits for that.
status record_admission_policy(const running_node& at);
/// Call it until it returns true. `waited`: since the first call.
bool poll_admission_policy(const running_node& at, std::chrono::milliseconds waited);

} // namespace signet
