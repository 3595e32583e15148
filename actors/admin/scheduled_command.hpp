#pragma once
// A signet command that the leader runs as a child process whenever it is due, so that a slow or failing bucket cannot
// affect the node.

#include "messages/admin/node_status.hpp"
#include "messages/util/child_process.hpp"
#include "storage/setup/settings.hpp"

#include <atomic>
#include <mutex>
#include <nlohmann/json_fwd.hpp>

namespace signet {

/// Only problem() and overdue_s() may be called from another thread.
class scheduled_command {
public:
  /// `what` is the subject of a sentence about a failure, which is logged as `event`.
  scheduled_command(std::string what, std::string event, std::int64_t retry_s)
      : what_{std::move(what)}, event_{std::move(event)}, retry_s_{retry_s} {}

  bool is_running() const { return child_.is_running(); }
  bool is_due(steady_ms now) const { return !is_running() && now >= due_; }
  void schedule(steady_ms now, std::int64_t in_s) { due_ = now + static_cast<std::uint64_t>(in_s) * 1'000; }
  /// It adds --json and the options for the keys.
  void start(std::vector<std::string> words, const node_settings& settings, steady_ms now,
             const std::map<std::string, std::string>& more_variables = {});
  /// Returns the output once the command has succeeded, and otherwise null. After a failure it schedules the next
  /// attempt.
  nlohmann::json poll(const backup_settings& settings, steady_ms now);
  /// For a node that does not lead. A running command continues.
  void reset();
  void stop() { child_.stop(); }

  void set_problem(std::optional<admin::problem> what);
  std::optional<admin::problem> problem() const;
  /// For how long it has been tried without success.
  std::uint64_t overdue_s(steady_ms now) const;

private:
  void take_failure(const std::string& why, const backup_settings& settings, steady_ms now);

  const std::string what_, event_;
  const std::int64_t retry_s_;
  child_process child_;
  steady_ms due_{};
  std::atomic<steady_ms> trying_since_{}; // 0: it is not due
  mutable std::mutex mutex_;
  std::optional<admin::problem> problem_;
};

} // namespace signet
