#pragma once
// The suspended handlers that a process keeps in memory, as the node orders with turn_request::cache.

#include "row_source.hpp"

#include <chrono>
#include <mutex>
#include <stop_token>

namespace signet::bots {

class kept_handler;

/// Thread-safe. It must outlive its prepared steps.
class handler_store {
public:
  /// Measures `continued_ms`.
  using clock = std::function<std::chrono::steady_clock::time_point()>;

  handler_store() = default;
  explicit handler_store(clock now) : now_{std::move(now)} {}

  /// Any request but `stop`; `then` is ignored. `more_rows` and `checkpoint` may be empty.
  turn_result run(const program& of, const turn_request& request, const outside_world& outside,
                  const row_source& more_rows = {}, const checkpoint_sink& checkpoint = {});

  using result_sink = std::function<void(const turn_result& result, const turn_request& of)>;
  /// Gives the sink the step's result, and then that of the request's `then` if the handler continues. Call it once.
  using prepared_step = std::function<void(const std::stop_token&, const result_sink&)>;
  /// Replays the handler up to the step. Call it in the order of the requests; the result may then run on any thread.
  prepared_step prepare_step(const program& of, turn_request request, const outside_world& outside,
                             const progress_sink& progress = {});

private:
  using handler_pointer = std::shared_ptr<kept_handler>;
  struct started_step;

  /// Null: `instead` is the result.
  handler_pointer take(const program& of, const turn_request& request, turn_result& instead);
  handler_pointer take_cached(const turn_request& request);
  void put(const turn_request& request, const handler_pointer& handler);
  void run_started(started_step& step, const std::stop_token& stop, const result_sink& answer);
  /// Whether the handler is now reserved for the turn that follows the step.
  bool end_step(const started_step& step, bool wants_to_continue);
  void end_continuation(const started_step& step);
  /// Requires the lock.
  bool holds(const started_step& step) const;

  clock now_ = std::chrono::steady_clock::now;
  std::mutex mutex_;
  std::map<std::uint64_t, handler_pointer> handlers_;
};

} // namespace signet::bots
