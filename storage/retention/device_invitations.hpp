#pragma once
// When the key of a device invitation expires (docs/protocol.md, 16.1). A node checks this before it proposes an entry.
// Apply must not, because what a store knows about its newest restore is not replicated at first.

#include "storage/views/read.hpp"

namespace signet::storage {

/// Nothing unless the key belongs to an invitation that states a lifetime and has not been used.
std::optional<wall_ms> find_invitation_expiry(const read_txn& txn, const permalink& who, const public_key& key,
                                              wall_ms now);
bool is_expired_invitation(const read_txn& txn, const permalink& who, const public_key& key, wall_ms now);

} // namespace signet::storage
