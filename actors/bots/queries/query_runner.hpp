#pragma once
// Runs queries of one bot in a host of its own, which it starts on demand and replaces after a deployment. It only
// reads the store. A query that is interrupted through no fault of its own runs again, which is safe because it has no
// effects.

#include "actors/bots/hosting/bot_settings.hpp"
#include "actors/bots/hosting/host_factory.hpp"
#include "actors/bots/queries/query_rules.hpp"

#include <deque>

namespace signet {

/// For one thread. `services` outlives it. Everything may throw storage_failure.
class query_runner {
public:
  struct ports {
    /// Runs the function later, on the runner's thread and only if the runner still exists. Thread-safe.
    std::function<void(std::function<void()>)> post;
    /// Adds a line to the bot's log.
    std::function<void(std::string)> log;
  };
  query_runner(const bot_services& services, const std::string& bot_name, permalink bot, data_key settings_key,
               ports to);

  void ask(bot_query query, query_callback done);
  /// Enforces the time limits, and stops the host of a release that is no longer current.
  void tick();

private:
  struct pending {
    bot_query query;
    query_callback done;
    steady_ms start_by{}; ///< after that it is refused, unless it is running
    std::vector<bots::rows_wanted> reads{};
    bool runs_alone = false;         ///< it was one of several in a process that has ended
    std::uint32_t failed_starts = 0; ///< of processes that have ended before they read it

    bots::state_value state{};            ///< that the current run was given
    steady_ms deadline{}, deadline_max{}; ///< for all its runs together; 0: it is waiting
  };

  void start_waiting();
  /// Unless one is already starting for this release.
  void start_host(const query_target& target);
  bool hosts_current_release(const storage::read_txn& txn) const;
  void load_settings(const storage::read_txn& txn);
  void run(const storage::read_txn& txn, pending query);
  void finish(const pending& query, query_outcome outcome);
  void log(std::string line);

  host_listener listener();
  void on_result(bots::turn_result result);
  void on_host_ended(const std::string& why, bool has_begun);
  /// The queries that were running wait again.
  void stop_host();

  const bot_services& services_;
  const permalink bot_;
  const data_key settings_key_;
  const ports ports_;
  host_factory factory_;
  bot_settings settings_;
  std::deque<pending> waiting_;
  std::map<std::uint64_t, pending> running_; // by the id of the request
  std::uint64_t last_request_ = 0;
  query_target hosted_;
  std::uint64_t host_number_ = 0; // changes when a host stops, so that its late events are ignored
  bool is_ready_ = false;
  std::optional<local_host> host_;
};

} // namespace signet
