#pragma once
// Runs each step on a thread of its own.

#include "handler_store.hpp"

#include <thread>

namespace signet::bots {

/// For one thread at a time. Its destructor asks the steps to stop, and waits for them.
class step_threads {
public:
  /// `answer` is called on any thread.
  explicit step_threads(std::function<void(const turn_result&)> answer) : answer_{std::move(answer)} {}

  void start(std::uint64_t id, handler_store::prepared_step step);
  void stop(std::uint64_t id);

private:
  struct running_step {
    std::atomic<bool> has_ended = false;
    std::jthread thread;
  };

  std::function<void(const turn_result&)> answer_;
  std::map<std::uint64_t, running_step> steps_;
};

} // namespace signet::bots
