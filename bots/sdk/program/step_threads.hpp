#pragma once
// Runs each step at once, on a thread that runs nothing else meanwhile.

#include "handler_store.hpp"

#include <condition_variable>
#include <deque>
#include <list>
#include <thread>

namespace signet::bots {

/// For one thread at a time. Its destructor asks the steps to stop, and waits for them.
class step_threads {
public:
  /// `answer` is called on any thread.
  explicit step_threads(handler_store::result_sink answer) : answer_{std::move(answer)} {}
  step_threads(const step_threads&) = delete;
  step_threads& operator=(const step_threads&) = delete;
  ~step_threads();

  void start(std::uint64_t id, handler_store::prepared_step step);
  void stop(std::uint64_t id);

private:
  struct queued_step {
    std::uint64_t id;
    handler_store::prepared_step run;
    std::stop_token stop;
  };
  struct worker {
    bool has_ended = false;
    std::jthread thread;
  };

  /// Requires the lock. Throws std::system_error.
  void add_worker();
  void work(worker& self);

  handler_store::result_sink answer_;
  std::mutex mutex_;
  std::condition_variable queued_;
  std::deque<queued_step> queue_; // never longer than idle_, so no step waits for another
  std::map<std::uint64_t, std::stop_source> stops_;
  std::size_t idle_ = 0;
  bool is_closed_ = false;
  std::list<worker> workers_; // last, so that they are joined first
};

} // namespace signet::bots
