#pragma once
// A device replaces its encryption key after 30 days, and deletes the old one 7 days later (docs/privacy.md).

#include <cstdint>

namespace signet {

inline constexpr std::uint64_t reading_key_life_ms = 30 * 86'400'000ULL, reading_key_grace_ms = 7 * 86'400'000ULL;

} // namespace signet
