#pragma once
// Decides whether committed entries wait a moment, so that the next append and their effects share one commit.
//
// Waiting saves a commit if the next append does not depend on these effects, as when a client sends one message after
// another. It only adds latency if it does, as when a recipient replies. So each wait that ends without an append
// doubles the number of opportunities that are skipped before the next attempt.

#include "messages/seams.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace signet::storage {

class apply_delay {
public:
  static constexpr std::uint64_t wait_ms = 3;
  static constexpr unsigned skipped_max = 64;

  /// There is something to apply and nothing else to write.
  bool should_wait(steady_ms now) {
    if (due_)
      return now < *due_;
    if (to_skip_ > 0) {
      --to_skip_;
      return false;
    }
    due_ = now + wait_ms;
    return true;
  }

  /// The entries are being applied. `shared`: the transaction also appends.
  void end(bool shared) {
    if (!std::exchange(due_, std::nullopt))
      return;
    backoff_ = shared ? 0 : std::clamp(2 * backoff_, 1U, skipped_max);
    to_skip_ = backoff_;
  }

  /// The wait has ended for a reason that says nothing about the next one.
  void cancel() { due_.reset(); }

  std::optional<steady_ms> due() const { return due_; }

private:
  std::optional<steady_ms> due_;
  unsigned backoff_ = 0, to_skip_ = 0;
};

} // namespace signet::storage
