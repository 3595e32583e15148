#pragma once
// The sending half of the public client: stores messages in the lanes of an identity and delivers them with failover.

#include "clients/cpp/failover_connection.hpp"
#include "clients/cpp/file_transfer.hpp"
#include "clients/cpp/lost_messages.hpp"
#include "clients/cpp/recipient_keys.hpp"
#include "clients/cpp/signet/client.hpp"

namespace signet::client_core {

class outbox {
public:
  /// `privacy` is as for choose_readers(). The references must outlive this object.
  outbox(const home& where, const own_identity& who, failover_connection& connection, std::string privacy,
         warning_handler warn)
      : where_{where}, who_{who}, connection_{connection}, privacy_{std::move(privacy)}, warn_{std::move(warn)} {}

  /// Connects, announces the identity's encryption key, and resends what a restore has lost. It must precede the other
  /// calls.
  status open();
  /// An error means that none of the messages was stored.
  result<std::vector<clients::receipt>> send(const std::string& to, std::span<const clients::outgoing> messages,
                                             file_transfer files);
  result<std::vector<clients::receipt>> flush();
  /// Prepares a new connection that the inbox has made.
  status prepare(client& node) { return prepare(node, {}); }

private:
  /// Runs `work` on a connection that is ready to send.
  status run(const std::function<status(client&)>& work, const lost_messages::open_lane& open = {});
  /// The caller holds the lock of the lanes if, and only if, it names an open lane.
  status prepare(client& node, const lost_messages::open_lane& open);
  result<correspondence> correspondence_with(const permalink& recipient) const;
  result<std::vector<encryption_key>> find_keys(const permalink& recipient);
  result<std::vector<clients::receipt>> store_and_deliver(const correspondence& between,
                                                          std::span<const unsigned_message> messages,
                                                          std::span<const encryption_key> readers);
  /// Why the lane has stopped; empty if nothing waits any more. An error means that no node could be used.
  result<std::string> deliver(lane_delivery& lane, const permalink& recipient);
  /// No later attempt can succeed under this key, and a key rotation would discard what waits. So the application gets
  /// all of it back as refused. Returns the reason.
  std::string give_up(lane_delivery& lane, const permalink& recipient, lane_number lost_from);

  const home& where_;
  const own_identity& who_;
  failover_connection& connection_;
  std::string privacy_;
  warning_handler warn_;
  std::uint64_t prepared_generation_ = 0;
  known_bots bots_;                       // on that connection
  std::vector<clients::receipt> settled_; // of queued messages, until flush() returns them
};

} // namespace signet::client_core
