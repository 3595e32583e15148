#pragma once
// STEPS: each entry deletes a bounded amount of expired content. Every retention rule keeps a log cursor that trails
// the newest entry by the rule's TTL, so the log is the only index.
//
//   read     at acknowledgements: an inbox is cleared as far as all its devices had come then. At turns: what the bot
//            has dealt with
//   unread   at batches: what not all devices have acknowledged by now
//   events   at every record: its security events, but for those about what operators did
//   turns    at turns: those of which no row holds a part any more
// Content that is still needed when the cursor reaches it gets a row in `dues`, and is checked again one TTL later.
#include "storage/tables/tables.hpp"

namespace signet::storage {

class redaction_plan;

/// About 4,000 records read, or 240 records or 2 MiB written. Apply goes by it. The small one is for a disk that is
/// nearly full.
inline constexpr std::uint64_t step_budget = 4'096, small_step_budget = 64;

/// Whether a step with this time has work.
bool is_step_due(const read_txn& txn, wall_ms until);
void take_step(redaction_plan& work, retention_row& standing, wall_ms until);

/// Up to where all devices have acknowledged an inbox. Nobody waits for a device that is younger than the message.
inbox_position read_by_all(const read_txn& txn, const permalink& who, table_ref cursors = table::cursors::ref);

} // namespace signet::storage
