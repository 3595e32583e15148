#pragma once
// For threads that are no actors and have an operator waiting.

#include "messages/actors.hpp"
#include "messages/errors.hpp"

#include <caf/fwd.hpp>

namespace signet {

/// Blocks until the entry is committed and applied; entry_result.code tells what apply decided. The entry must be idempotent. Errors:
/// what the replica says; unknown_outcome. `from_reserve`: as in propose_entry.
result<entry_result> propose_and_wait(caf::actor_system& system, const replica_actor& replica, bytes entry, bool from_reserve = false);

} // namespace signet
