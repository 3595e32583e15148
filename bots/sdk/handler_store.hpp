#pragma once
// The suspended handlers that a process keeps in memory, as the node orders with turn_request::cache.

#include "row_source.hpp"

#include <mutex>

namespace signet::bots {

/// Thread-safe.
class handler_store {
public:
  /// Any request but `stop`. `more_rows` and `checkpoint` may be empty.
  turn_result run(const program& of, const turn_request& request, const outside_world& outside,
                  const row_source& more_rows = {}, const checkpoint_sink& checkpoint = {});

  using prepared_step = std::function<turn_result(const std::stop_token&)>;
  /// Replays the handler up to the step. Call it in the order of the requests; the result may then run on any thread.
  prepared_step prepare_step(const program& of, const turn_request& request, const outside_world& outside,
                             const progress_sink& progress = {});

private:
  class kept_handler;

  /// Null: `instead` is the result.
  std::shared_ptr<kept_handler> take(const program& of, const turn_request& request, turn_result& instead);
  void put(const turn_request& request, std::shared_ptr<kept_handler> handler);

  std::mutex mutex_;
  std::map<std::uint64_t, std::shared_ptr<kept_handler>> handlers_;
};

} // namespace signet::bots
