#pragma once
// What the log knows of a time.

#include "messages/ids.hpp"
#include "storage/lmdb/environment.hpp"

#include <optional>

namespace signet::storage {

/// Whether an entry says a time behind `after`, up to `until`. Found by halving: where times have stepped back, because
/// a wrong clock was set right, an entry may be overlooked.
bool knows_time(const read_txn& txn, wall_ms after, wall_ms until);

/// The newest entry that has set the time of the log back; what was said of times before it may be wrong.
struct clock_set {
  log_index index{};
  wall_ms time{};
};
std::optional<clock_set> find_clock_set(const read_txn& txn);
void put_clock_set(write_txn& txn, const clock_set& what);

} // namespace signet::storage
