#pragma once

#include <cstdint>
#include <string_view>

namespace signet {

/// A hash that is the same on every node and in every release. It is not cryptographic.
inline std::uint64_t fnv1a(std::string_view text) {
  std::uint64_t out = 0xcbf29ce484222325;
  for (const char c : text)
    out = (out ^ static_cast<std::uint8_t>(c)) * 0x100000001b3;
  return out;
}

} // namespace signet
