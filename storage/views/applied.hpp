#pragma once
// How far the log is applied, and what the views share with storage/apply.

#include "messages/entry_result.hpp"
#include "storage/lmdb/environment.hpp"

#include <functional>

namespace signet {
class verified_batch;
struct redacted_parts;
} // namespace signet

namespace signet::storage {

/// Of one identity; opening one more ends the one that expires first.
inline constexpr std::size_t sessions_per_identity_max = 64;
/// How many ended nonces one entry drops at most. More than one can claim, so the table cannot grow for ever.
inline constexpr std::size_t nonces_dropped_per_entry = 4;

/// Is told which parts of a record an entry redacts, and whether any of them was still there.
using redaction_listener = std::function<void(log_index, const redacted_parts&, bool was_there)>;

/// Applied index, state hash and last entry time; all zero in an empty store.
struct applied_state {
  log_index index{};
  digest state_hash; ///< zero behind the first entry: unknown, since contents of level 1 that went into it are gone
  wall_ms last_time{};
  bool operator==(const applied_state&) const = default;
};
applied_state read_applied(const read_txn& txn);

} // namespace signet::storage
