#pragma once
// Lets a system test shorten a fixed period of the node, so that it need not wait for the real one.

#include <cstdint>
#include <cstdlib>

namespace signet {

/// The value of the environment variable, if it is set and the program has test hooks, and otherwise `usual_ms`.
inline std::uint32_t test_period_ms([[maybe_unused]] const char* variable, std::uint32_t usual_ms) {
#ifdef SIGNET_TEST_HOOKS
  if (const char* text = std::getenv(variable))
    return static_cast<std::uint32_t>(std::strtoul(text, nullptr, 10));
#endif
  return usual_ms;
}

} // namespace signet
