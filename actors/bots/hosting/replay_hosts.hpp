#pragma once
// Runs the replays of an operator's move or retry on this node, in processes that run no turns.

#include "actors/bots/hosting/bot_services.hpp"

#include <mutex>

namespace signet {

/// Thread-safe. A replay may take longer than one admin request, so it continues between the calls that ask for it.
class replay_hosts {
public:
  explicit replay_hosts(std::function<bot_services()> services) : services_{std::move(services)} {}

  /// Starts the request with the bot's settings, unless an equal one is in progress or has a result, and waits up to
  /// `timeout`. Errors: behind (call again), or the reason why there is no result.
  result<bots::turn_result> run(const permalink& bot, log_index release, bots::turn_request request,
                                std::chrono::milliseconds timeout);
  /// Call it when a check has ended.
  void forget_results(const permalink& bot);
  /// Ends the processes that nobody uses any more.
  void expire(steady_ms now);

private:
  class process;
  struct entry {
    std::shared_ptr<process> running;
    steady_ms last_used{};
  };

  const std::function<bot_services()> services_;
  std::mutex mutex_;
  std::map<std::pair<permalink, log_index>, entry> processes_;
};

} // namespace signet
