#pragma once
// SWEEP: prunes records that are older than their TTL and no longer needed, as part of the retention steps.
//
// A round starts every eighth of that TTL, and at least weekly. It rechecks the records marked as stirred, advances the
// front, and ends with a cut. When all nodes have computed the same digest at that cut, it becomes the snapshot
// (storage/snapshot), and the next round may start.

#include "storage/tables/tables.hpp"

namespace signet::storage {

class redaction_plan;
struct applying;

bool is_sweep_due(const read_txn& txn, const retention_ttls& rules, wall_ms until);
void sweep(redaction_plan& work, const retention_row& standing, wall_ms until);
/// Applies a command of kind cut or base_snapshot. version_conflict: it does not refer to the pending cut.
ec settle_cut(applying& at, const retention_command& what);

} // namespace signet::storage
