#pragma once
// Measures how long a new process leaves its first request unread. That time counts towards the start limit, and not
// towards the timeout of any turn, so a program with a slow import can still have a short timeout.

#include <algorithm>
#include <chrono>

namespace signet {

class start_timer {
public:
  using clock = std::chrono::steady_clock;

  /// `now` is when the first request was given to the process.
  start_timer(clock::time_point now, std::chrono::milliseconds limit) : measured_until_{now}, left_{limit} {}

  /// Returns the time since the previous call. The process waited for a core for `starved` of it.
  std::chrono::milliseconds advance(clock::time_point now, std::chrono::milliseconds starved) {
    const auto passed = std::chrono::floor<std::chrono::milliseconds>(now - measured_until_);
    measured_until_ += passed;
    left_ -= std::max<clock::duration>(passed - starved, clock::duration{passed} / starved_factor_max);
    return passed;
  }
  bool has_expired() const { return left_ <= clock::duration::zero(); }

private:
  /// A process with many busy threads always waits for a core, and must reach the limit too.
  static constexpr int starved_factor_max = 10;

  clock::time_point measured_until_;
  clock::duration left_;
};

} // namespace signet
