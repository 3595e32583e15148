#pragma once
// What a grant for a bot allows. Every request that is not listed in grant_rules.cpp is refused.

#include "actors/requests/remote_command.hpp"
#include "storage/lmdb/environment.hpp"

#include <set>

namespace signet {

struct permitted_command {
  std::string action, bot; ///< `bot` is empty if the request names none
  bool changes = false;
  std::set<std::string> readable_bots{}; ///< to which an answer about several bots must be reduced
};

/// Errors: not_authorized, configuration.
result<permitted_command> check_grant(const storage::read_txn& txn, const remote_command& command, wall_ms now);

} // namespace signet
