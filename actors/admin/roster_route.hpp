#pragma once
// ROSTER DESK: what an operator asks and decides about people, as JSON, on any node. A decision is an entry of the log,
// and answered when it is applied, with what "show" says and its "index".
//
//   {"do":"show", "who":HEX?}      {"admission", "quotas", "cluster", "node_key", "listening", "invitations":[…]}
//   {"do":"list", "after":HEX?}    [{"who", …}], at most 1,000
//   {"do":"admission", "rule":"open" | "invitation" | "closed"}
//   {"do":"invite", "invitation":HASH, "for_ms":N, "uses":N}      {"do":"withdraw", "number":N}
//   {"do":"add" | "ban" | "unban", "who":HEX}
//   {"do":"quota", "who":HEX?, NAME:N…}                           as in messages/entries/roster.hpp; what is not named
//                                                                 stays
#include "actors/admin/running_node.hpp"

namespace signet {

/// configuration: a request that makes no sense; what apply or the replica say.
result<std::string> handle_roster(const running_node& at, const std::string& request);

} // namespace signet
