#pragma once

#include <string>
#include <string_view>

namespace signet::cli {

/// Why this program is not fit for production, as words that follow "this program". Empty for a release build.
constexpr std::string_view production_flaw() {
#if defined(SIGNET_TEST_HOOKS)
  return "contains test hooks, which environment variables can use to make it lose data";
#elif !defined(__OPTIMIZE__)
  return "was built without optimisation and hardening";
#else
  return {};
#endif
}

/// What to tell an operator about that flaw. It is empty if the program has none.
inline std::string production_warning() {
  const std::string flaw{production_flaw()};
  return flaw.empty() ? "" : "this program " + flaw + "; for production, use tools/build or the Debian package";
}

} // namespace signet::cli
