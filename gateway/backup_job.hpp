#pragma once
// Backs the accounts up at the start, whenever they or their keys change, and at an interval.

#include "gateway/accounts/key_backup.hpp"
#include "gateway/runtime/monitoring.hpp"

#include <chrono>

namespace signet::gateway {

class store;

struct backup_plan {
  std::string location{}; ///< empty: no backups are taken
  std::shared_ptr<const operator_key> key{};
  std::chrono::seconds interval{86'400};
};

class backup_job {
public:
  backup_job(gateway_home home, backup_plan plan, const store& disk, std::atomic<std::int64_t>& overdue_s,
             const std::atomic<bool>& is_stopping)
      : home_{std::move(home)}, plan_{std::move(plan)}, disk_{disk}, overdue_s_{overdue_s}, is_stopping_{is_stopping} {}

  /// It blocks during a backup. Returns the pause before the next call.
  std::chrono::microseconds poll();

private:
  using clock = std::chrono::steady_clock;
  status back_up(bool even_if_unchanged);

  const gateway_home home_;
  const backup_plan plan_;
  const store& disk_;
  std::atomic<std::int64_t>& overdue_s_;
  const std::atomic<bool>& is_stopping_;
  std::vector<std::filesystem::file_time_type> seen_times_;
  digest saved_;
  clock::time_point due_{};
  std::optional<clock::time_point> failing_since_;
};

} // namespace signet::gateway
