#pragma once
// Lets a system test shorten a fixed period or lower a fixed limit, so that it need not reach the real one.

#include <cstdint>
#include <cstdlib>

namespace signet {

/// The value of the environment variable, if it is set and the program has test hooks, and otherwise `usual`.
inline std::uint32_t test_value([[maybe_unused]] const char* variable, std::uint32_t usual) {
#ifdef SIGNET_TEST_HOOKS
  if (const char* text = std::getenv(variable))
    return static_cast<std::uint32_t>(std::strtoul(text, nullptr, 10));
#endif
  return usual;
}

} // namespace signet
