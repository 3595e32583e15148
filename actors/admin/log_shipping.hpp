#pragma once
// The leader's part of the continuous backup: it starts an upload whenever the log has grown and the interval has
// passed. storage/backup/log_segment.hpp describes what is uploaded.

#include "actors/admin/running_node.hpp"
#include "actors/admin/scheduled_command.hpp"

namespace signet {

/// One thread calls everything but describe().
class log_shipping {
public:
  /// Returns whether a full backup is needed, because segments cannot restore everything.
  bool take_result(const backup_settings& settings, steady_ms now);
  /// On the leader of a live cluster.
  void poll(const running_node& at);
  /// The location has changed in another way, so the next upload looks there for where to continue.
  void forget_position() { shipped_ = {}; }
  /// For a node that does not lead.
  void reset();
  void stop() { upload_.stop(); }
  void describe(admin::node_status& out, steady_ms now) const;

private:
  scheduled_command upload_{"the continuous backup", "continuous_backup_failed", 10};
  std::uint64_t shipped_ = 0; // the location has the log up to this index; 0: unknown
  std::string lock_;
  steady_ms started_{};
  std::atomic<steady_ms> complete_at_{}; // when the location last had the whole log; 0: it has it, or nothing is due
};

} // namespace signet
