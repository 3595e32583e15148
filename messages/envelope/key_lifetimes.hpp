#pragma once
// A device replaces its encryption key after 30 days, and deletes the old one 7 days later
// (docs/reference/encryption-keys.md).

#include <cstdint>

namespace signet {

inline constexpr std::uint64_t encryption_key_lifetime_ms = 30 * 86'400'000ULL,
                               encryption_key_grace_ms = 7 * 86'400'000ULL;

/// The lifetime that the `reads` field of a key announcement states. 0: it does not announce a device invitation.
constexpr std::uint64_t invitation_lifetime_ms(std::uint32_t reads) { return std::uint64_t{reads >> 8} * 60'000; }

} // namespace signet
