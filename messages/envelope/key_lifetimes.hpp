#pragma once
// A device replaces its encryption key after 30 days, and deletes the old one 7 days later
// (docs/reference/encryption-keys.md).

#include <cstdint>

namespace signet {

inline constexpr std::uint64_t encryption_key_lifetime_ms = 30 * 86'400'000ULL,
                               encryption_key_grace_ms = 7 * 86'400'000ULL;

} // namespace signet
