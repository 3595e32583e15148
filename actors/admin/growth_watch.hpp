#pragma once
// GROWTH WATCH: how fast the store grows, over the last week that this process has seen.

#include "messages/seams.hpp"

#include <deque>
#include <mutex>
#include <optional>

namespace signet {

/// Thread-safe.
class growth_watch {
public:
  /// At least every few minutes.
  void poll(std::uint64_t live_bytes, steady_ms now) {
    constexpr std::uint64_t every_ms = 600'000, kept = 7 * day / every_ms + 1;
    const std::lock_guard lock{mutex_};
    if (seen_.empty() || value(now) >= seen_.back().at_ms + every_ms)
      seen_.push_back({value(now), static_cast<double>(live_bytes)});
    if (seen_.size() > kept)
      seen_.pop_front();
  }
  /// Nothing in the first twenty minutes. The first ten do not count: a node catches up in them.
  std::optional<double> bytes_per_day() const {
    const std::lock_guard lock{mutex_};
    if (seen_.size() < 3)
      return std::nullopt;
    return (seen_.back().size - seen_[1].size) * day / static_cast<double>(seen_.back().at_ms - seen_[1].at_ms);
  }

private:
  static constexpr std::uint64_t day = 86'400'000;
  struct sample {
    std::uint64_t at_ms;
    double size;
  };
  mutable std::mutex mutex_;
  std::deque<sample> seen_;
};

} // namespace signet
