#pragma once
// Repairs the lanes of an identity on its first connection after a restore of the cluster.
//
// The file HOME/identities/NAME/restored-CLUSTER holds the time of the last restore for which that was done. No new
// message is sent before, so the lane ends that a node reports are current even if that node is behind the leader.

#include "clients/cpp/lane_delivery.hpp"

namespace signet::client_core {

class lost_messages {
public:
  /// Each may be null.
  struct handlers {
    std::function<void(const permalink& recipient, const message_outcome&)> on_outcome{};
    /// Gets the text of the warning about messages that cannot be resent.
    std::function<void(const permalink& recipient, const std::string&)> on_loss{};
  };
  /// A lane that the caller has loaded, and delivers next.
  struct open_lane {
    permalink recipient;
    lane_delivery* lane = nullptr;
  };

  /// The references must outlive this object.
  lost_messages(const home& where, const own_identity& who, warning_handler warn, handlers report)
      : where_{where}, who_{who}, warn_{std::move(warn)}, report_{std::move(report)} {}

  /// Sends the lost messages again that the home still has, and warns of the others. Their lanes continue at the
  /// cluster's numbers. Call it once for each connection, before the connection sends or subscribes to the inbox.
  status repair(client& node) const;
  /// The same for a caller that holds the lock of the lanes.
  status repair_locked(client& node, const open_lane& open) const;

private:
  std::filesystem::path marker(const client& node) const;
  /// The text for the marker if there is a restore that it does not name yet.
  result<std::optional<std::string>> find_new_restore(client& node) const;
  status repair_all(client& node, const open_lane& open) const;
  status repair_lane(client& node, const permalink& recipient, lane_delivery& lane, bool is_open) const;
  status resend(client& node, const permalink& recipient, lane_delivery& lane, const lane_tail& end) const;

  const home& where_;
  const own_identity& who_;
  warning_handler warn_;
  handlers report_;
};

} // namespace signet::client_core
