#pragma once
// RETENTION DESK: what an operator asks and decides about the life of contents, as JSON, on any node. A decision is an
// entry of the log, and answered when it is applied, with the picture and its "index".
//
//   {"do":"show"}
//   {"do":"set", LIFE:SECONDS…, "yes":BOOL}   as in messages/entries/forgetting.hpp; what is not named stays. Without
//                                             "yes" it may answer {"doubts":[…]}
//   {"do":"erase", "who":HEX}

#include "actors/admin/running_node.hpp"

#include <nlohmann/json_fwd.hpp>

namespace signet {

/// {"lives_s", "sure_ms", "waits_for_clock_s", "erased_up_to", "records_to_search", "folded_up_to",
/// "leftovers":[{"what", "next"}]}
nlohmann::json retention_status(const running_node& at);
result<std::string> handle_retention(const running_node& at, const std::string& request);

} // namespace signet
