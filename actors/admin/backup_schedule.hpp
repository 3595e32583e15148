#pragma once
// Scheduled backups. The leader runs `signet backup` as a child process, so that a slow or failing bucket cannot affect
// the node. The bucket says when the last backup was taken, so the schedule survives restarts and elections.

#include "actors/admin/running_node.hpp"
#include "messages/admin/node_status.hpp"
#include "messages/util/descriptor.hpp"

#include <atomic>
#include <mutex>

namespace signet {

class backup_schedule {
public:
  ~backup_schedule() { stop(); }

  /// Call it about once a second, from one thread.
  void poll(const running_node& at);
  /// Interrupts a running backup. Call it after the last poll().
  void stop();
  /// What went wrong in the last attempt. Any thread.
  std::optional<admin::problem> problem() const;
  /// For how long this node has been trying to take the backup that is due. Any thread.
  std::uint64_t overdue_s(steady_ms now) const;

private:
  status start(const node_settings& settings);
  /// Returns the seconds until the next attempt.
  std::int64_t take_result(bool has_succeeded, const backup_settings& settings);
  std::int64_t take_failure(const std::string& why, const backup_settings& settings);
  void set_problem(std::optional<admin::problem> what);

  pid_t child_ = 0;
  descriptor output_;
  steady_ms due_{};
  std::atomic<steady_ms> trying_since_{}; // 0: no backup is due
  mutable std::mutex mutex_;
  std::optional<admin::problem> problem_;
};

} // namespace signet
