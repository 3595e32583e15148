#pragma once
// STORE WATCH: scrubs the store (storage/verification/store_scrub.hpp) in a small part of its time, again and again.
// Damage ends the process, which restarts and heals.

#include "storage/verification/store_scrub.hpp"

#include <atomic>
#include <chrono>

namespace signet {

class store_watch {
public:
  /// A pass begins so long after the one before began, or when that has ended. `store` outlives this.
  store_watch(const storage::environment& store, std::filesystem::path data, std::chrono::seconds every)
      : scrub_{store}, data_{std::move(data)}, every_{every} {}

  /// Reads one slice, and returns the pause before the next. Throws storage_failure.
  std::chrono::microseconds step();
  /// Any thread.
  std::uint64_t passes() const { return passes_; }

private:
  storage::store_scrub scrub_;
  const std::filesystem::path data_;
  const std::chrono::seconds every_;
  std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  std::atomic<std::uint64_t> passes_{0};
};

} // namespace signet
