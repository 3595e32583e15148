#pragma once
// A function with a stack of its own, which can suspend itself. It always runs on the thread that has created it.

#include <functional>
#include <ucontext.h>

namespace signet::gateway {

class fiber {
public:
  /// Throws std::system_error if no stack can be mapped.
  fiber();
  ~fiber();
  fiber(const fiber&) = delete;

  /// The last job must have ended. `job` must not throw, and starts with the next resume().
  void assign(std::function<void()> job) { job_ = std::move(job); }
  /// Returns when the job has ended or has called suspend().
  void resume();
  void suspend();

private:
  static void run_jobs();

  std::function<void()> job_;
  void* stack_;
  ucontext_t own_{}, caller_{};
  struct sanitizer_state {
    void *own = nullptr, *caller = nullptr;
    const void* caller_stack = nullptr;
    std::size_t caller_stack_bytes = 0;
  } sanitizer_;
};

} // namespace signet::gateway
