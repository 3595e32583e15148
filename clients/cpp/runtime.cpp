#include "clients/cpp/runtime.hpp"

#include <algorithm>
#include <poll.h>

namespace signet::client_core {
namespace {

thread_local runtime* installed_runtime = nullptr;

} // namespace

runtime& runtime::current() {
  static runtime& blocking = *new runtime; // a static client may still use it while the program exits
  return installed_runtime != nullptr ? *installed_runtime : blocking;
}

void runtime::install(runtime* replacement) { installed_runtime = replacement; }

bool runtime::wait(int socket, short events, deadline until) {
  for (pollfd waited{socket, events, 0}; now() < until;) {
    const auto left_ms = std::chrono::ceil<std::chrono::milliseconds>(until - now()).count();
    if (::poll(&waited, 1, static_cast<int>(std::clamp<std::int64_t>(left_ms, 0, 60'000))) > 0)
      return true;
  }
  return false;
}

} // namespace signet::client_core
