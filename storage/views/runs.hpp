#pragma once
// RUNS: what one entry has added to a lane or an inbox. From level 2 on a row takes in those before it, up to sixteen.
#include "storage/tables/tables.hpp"

#include <functional>

namespace signet::storage {

void add_run(write_txn& txn, const lane_id& lane, lane_run run, bool prunes);
void add_run(write_txn& txn, const permalink& recipient, inbox_run run, bool prunes);

struct lane_place {
  log_index index{};
  std::uint32_t leaf = 0;
  signet::link link{}; ///< zero: only the log has it
  bool is_pruned() const { return value(index) == 0; }
};
/// Nothing: n is 0, or beyond the tail.
std::optional<lane_place> find_place(const read_txn& txn, const lane_id& lane, lane_number n);

inline inbox_position last_of(const inbox_run& run) { return inbox_position{value(run.first) + run.leaves.size() - 1}; }
/// One by one, from that which holds `from` on, until `visit` returns false. It must not write. Pruned ones may be
/// missing.
void scan_inbox(const read_txn& txn, const permalink& who, inbox_position from,
                const std::function<bool(const inbox_run&)>& visit);
/// The last position that entries before `index` have filled.
inbox_position inbox_head_before(const read_txn& txn, const permalink& who, log_index index);
/// 0: that message is not in this inbox.
inbox_position position_of(const read_txn& txn, const permalink& who, log_index index, std::uint32_t leaf);

} // namespace signet::storage
