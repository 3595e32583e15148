#pragma once
// Log entries that a node proposes without a request.

#include "actors/admin/running_node.hpp"
#include "storage/retention/restores.hpp"

namespace signet {

/// On the leader, sets the time of the log back after a wrong clock was corrected. Call it about once a second.
void correct_log_time(const running_node& at);
/// Records this node's key, and that it knows those of the other nodes. Call it about once a second.
void vouch_for_members(const running_node& at);

/// Records a restore, because the entries after the backup are gone. The newest such event decides who owns a bucket,
/// so a second one would undo a takeover. The leader therefore records it for all restored nodes.
class restore_recorder {
public:
  /// Construct it before the node can prune the end of the backup, whose time the event gives.
  explicit restore_recorder(const storage::read_txn& txn) : event_{storage::make_restore_event(txn)} {}
  /// Call it until it returns true, which means that the log has the event.
  bool poll(const running_node& at);

private:
  security_event event_;
  bool has_proposed_ = false;
  std::optional<steady_ms> waiting_since_;
};

} // namespace signet
