#pragma once
// A fixed number of threads for jobs that wait on sockets. A waiting job holds no thread, so it delays no other job.
// A job must not hold a mutex while it waits, and waits for other threads only through a handoff.

#include "gateway/runtime/fiber_thread.hpp"

#include <shared_mutex>

namespace signet::gateway {

/// Thread-safe.
class fiber_pool {
public:
  fiber_pool(std::size_t threads, std::size_t jobs_max);
  ~fiber_pool() { stop(); }

  /// `job` must not throw.
  void run(std::function<void()> job);
  /// Makes the waits for sockets fail, waits for the jobs that have begun, and discards the others.
  void stop();

private:
  std::shared_mutex mutex_;
  std::vector<std::unique_ptr<fiber_thread>> threads_;
};

} // namespace signet::gateway
