#pragma once
// cluster.admission: a new cluster serves no client until its log has this policy, so that it is never open by
// accident.

#include "actors/admin/running_node.hpp"

namespace signet {

bool awaits_admission_policy(const node_settings& settings, const storage::environment& store);
/// Proposes the policy unless the log has one, and waits for that.
status record_admission_policy(const running_node& at);
/// Call it until it returns true. `waited`: since the first call.
bool poll_admission_policy(const running_node& at, std::chrono::milliseconds waited);

} // namespace signet
