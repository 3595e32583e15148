#pragma once
// Reads the input and the results of a finished invocation from the log. Nothing is shown that was erased or deleted,
// even if its record has not been redacted yet.

#include "actors/admin/finished_invocations.hpp"
#include "messages/admin/bots.hpp"

namespace signet {

admin::bots::invocation_contents read_invocation_contents(const storage::read_txn& txn, const permalink& bot,
                                                          const last_turn& last);

} // namespace signet
