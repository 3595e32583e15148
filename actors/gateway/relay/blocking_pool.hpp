#pragma once
// Threads for work that blocks. The pool grows while all its threads are busy, so slow work does not delay other work,
// and a thread ends after some seconds without work.

#include <condition_variable>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

namespace signet::gateway {

/// Thread-safe.
class blocking_pool {
public:
  explicit blocking_pool(std::size_t threads_max) : threads_max_{threads_max} {}
  ~blocking_pool() { stop(); }

  /// `job` must not throw.
  void run(std::function<void()> job);
  /// Waits for the running jobs, and discards the others.
  void stop();

private:
  void work(std::list<std::thread>::iterator self);

  const std::size_t threads_max_;
  std::mutex mutex_;
  std::condition_variable has_job_, has_ended_;
  std::deque<std::function<void()>> jobs_;
  std::list<std::thread> threads_;
  std::thread ended_; // joined by the next thread that ends
  std::size_t idle_ = 0;
  bool is_stopping_ = false;
};

} // namespace signet::gateway
