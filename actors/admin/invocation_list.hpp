#pragma once
// Lists invocations by their time in the current state. The index has one range for each bot, kind and state, and a
// page merges the first rows of these, so its cost does not grow with the number of actors.

#include "messages/admin/invocations.hpp"
#include "messages/ids.hpp"
#include "storage/lmdb/environment.hpp"

namespace signet {

/// A zero `bot` stands for all.
result<admin::invocations::page> list_invocations(const storage::read_txn& txn, const permalink& bot,
                                                  const admin::invocations::list_request& asked, wall_ms now);

} // namespace signet
