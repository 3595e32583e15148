#pragma once
// Measures how long a process waits for a core. The kernel counts a wait only when it ends, which on a busy machine can
// be after the turn's timeout. So a wait that still lasts is counted here, and is not counted again when it ends.

#include "actors/bots/process/process_state.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <span>

namespace signet {

class core_wait_meter {
public:
  using clock = std::chrono::steady_clock;

  /// Returns the longest time that any of the threads has waited since the previous call.
  std::chrono::milliseconds advance(clock::time_point now, std::span<const thread_times> threads) {
    std::chrono::nanoseconds longest{};
    std::map<pid_t, thread_times> counted;
    for (auto thread : threads) {
      const auto before = counted_[thread.id];
      const bool has_only_waited = before.is_runnable && thread.is_runnable && thread.ran == before.ran;
      thread.waited =
          std::max(thread.waited, before.waited + (has_only_waited ? now - measured_at_ : clock::duration{}));
      longest = std::max(longest, thread.waited - before.waited);
      counted.emplace(thread.id, thread);
    }
    counted_ = std::move(counted);
    measured_at_ = now;
    return std::chrono::floor<std::chrono::milliseconds>(longest);
  }

private:
  std::map<pid_t, thread_times> counted_;
  clock::time_point measured_at_;
};

} // namespace signet
