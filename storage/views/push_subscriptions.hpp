#pragma once
// Web Push subscriptions (docs/protocol.md, 23). When one ends, the entry that has set it is redacted.

#include "storage/views/read.hpp"

namespace signet::storage {

struct applying;

inline constexpr std::uint64_t push_subscription_ttl_ms = 30 * 86'400'000ULL;

/// The devices of this person that have a subscription.
std::vector<public_key> read_push_devices(const read_txn& txn, const permalink& who);
/// Does nothing for a device that has no subscription.
void end_push_subscriptions(applying& at, const permalink& who, std::span<const public_key> devices);

} // namespace signet::storage
