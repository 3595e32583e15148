#pragma once

#include <cstdint>

namespace signet {

/// A batch of a replicated gateway is accepted only after one of its saves, and only while the same process holds the
/// lease.
struct gateway_fence {
  std::uint16_t gateway = 0;  ///< the number of its lease; 0: there is no fence
  std::uint32_t sequence = 0; ///< the low bits of that save's number
  bool operator==(const gateway_fence&) const = default;
};

} // namespace signet
