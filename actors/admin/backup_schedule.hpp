#pragma once
// What the leader does for [backup]: it takes backups, reads them back, uploads the log in between, and keeps the
// recovery record current. The location says when the last backup was taken, so the schedule survives restarts and
// elections.

#include "actors/admin/log_shipping.hpp"
#include "messages/entries/retention_command.hpp"
#include "storage/raft/types.hpp"

namespace signet {

class backup_schedule {
public:
  /// Call it about once a second, from one thread.
  void poll(const running_node& at);
  /// Interrupts the running commands. Call it after the last poll().
  void stop();
  /// Adds the problems and the values for the metrics. Any thread.
  void describe(admin::node_status& out, steady_ms now) const;

private:
  void take_results(const backup_settings& settings, steady_ms now);
  void take_backup_result(const nlohmann::json& said);
  void take_record_result(const nlohmann::json& said, steady_ms now);
  void watch_for_changes(const running_node& at);
  void start_backup(const running_node& at);
  void start_record(const running_node& at);

  scheduled_command backup_{"the scheduled backup", "backup_failed", 300};
  scheduled_command verification_{"the verification of the newest backup", "backup_verification_failed", 3'600};
  scheduled_command record_{"the update of the recovery record", "recovery_record_failed", 30};
  /// A directory can be unmounted or mounted at any time. It is checked by a process, because that can hang.
  scheduled_command record_check_{"the check of the recovery record", "recovery_record_failed", 30};
  log_shipping log_;
  bool is_backup_forced_ = false; // the segments need one, however recent the last is
  std::string newest_, verified_; // URLs of backups
  raft::configuration members_;
  retention_ttls retention_;

  log_index watched_{}; // the log has been searched for erasures up to here; 0: this node has just become the leader
  std::filesystem::file_time_type config_time_{}, secret_time_{};
  digest revocations_{};
  bool is_record_outdated_ = true;
  steady_ms full_record_at_{}; // until then, an update reads only the new part of the log
  bool is_record_full_ = false;
  std::string record_url_; // the last one that this node has written
  std::atomic<steady_ms> reports_empty_location_until_{}, reports_other_secret_until_{};
};

} // namespace signet
