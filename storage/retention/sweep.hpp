#pragma once
// SWEEP: folds the records that are older than their life and that nobody needs, as a part of the steps in which
// contents go.
//
// A round begins every eighth of that life, and every week at least. It looks again at what was stirred, moves the
// front, and ends with a cut. When all members have surveyed the rows at that cut alike, it becomes the beginning
// (storage/snapshot), and the next round may begin.

#include "storage/tables/tables.hpp"

namespace signet::storage {

class husking;
struct applying;

bool is_sweep_due(const read_txn& txn, const lives& rules, wall_ms until);
void sweep(husking& work, const lives_row& standing, wall_ms until);
/// Forgetting of the kinds cut and beginning. version_conflict: it is not about the cut that waits.
ec settle_cut(applying& at, const forgetting& what);

} // namespace signet::storage
