#pragma once
// SWEEP: folds the records that are older than their life and that nobody needs, as a part of the steps in which
// contents go.
//
// A round begins every eighth of that life, and every week at least. It looks again at what was stirred, moves the
// front, and ends with a cut. When all members have computed the same digest at that cut, it becomes the snapshot
// (storage/snapshot), and the next round may begin.

#include "storage/tables/tables.hpp"

namespace signet::storage {

class redaction_plan;
struct applying;

bool is_sweep_due(const read_txn& txn, const retention_ttls& rules, wall_ms until);
void sweep(redaction_plan& work, const retention_row& standing, wall_ms until);
/// Forgetting of the kinds cut and beginning. version_conflict: it is not about the cut that waits.
ec settle_cut(applying& at, const retention_command& what);

} // namespace signet::storage
