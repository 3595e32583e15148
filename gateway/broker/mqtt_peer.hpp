#pragma once
// What the actor of an MQTT connection shares with the account that it has logged in to.

#include "actors/bridge/link.hpp"
#include "gateway/accounts/credentials.hpp"

#include <atomic>

namespace signet::gateway {

/// Of a packet from a client. It is far above the limit for messages, because ignored topics may carry large payloads.
inline constexpr std::size_t packet_bytes_max = 2 << 20;

/// A connection is not read while its packets of this size have no outcome.
inline constexpr std::size_t link_credit_bytes = 256 << 10;

/// A reason may quote a node, and a packet can only hold clean text.
mqtt::properties reason_properties(const std::string& reason);

struct mqtt_peer {
  explicit mqtt_peer(client_link_ptr to) : link{std::move(to)} {}
  /// Answers CONNECT, logs that, and closes.
  void refuse(mqtt::protocol_version version, mqtt::reason_code code, const std::string& reason);
  void close();
  /// Only the first call logs.
  void log_end(std::string_view code, const std::string& reason, bool is_expected = false);

  const client_link_ptr link;
  std::function<void()> on_close; ///< set before the peer is shared; any thread may call it
  std::string subject, client_id; ///< for the log; set before the peer is shared
  credential proof;               ///< the same
  std::atomic<std::size_t> held_bytes{0};
  std::atomic<bool> is_end_logged{false};
};
using peer_ptr = std::shared_ptr<mqtt_peer>;

/// Holds the link's credit for some packets until all of them have their outcome. Without credit the link is not read,
/// which is how a slow or absent cluster slows a publisher down.
class held_credit {
public:
  held_credit(peer_ptr of, std::size_t bytes) : peer_{std::move(of)}, bytes_{bytes} { peer_->held_bytes += bytes_; }
  held_credit(const held_credit&) = delete;
  ~held_credit() {
    peer_->held_bytes -= bytes_;
    peer_->link->done(bytes_);
  }

private:
  peer_ptr peer_;
  std::size_t bytes_;
};
using credit_ptr = std::shared_ptr<held_credit>;

} // namespace signet::gateway
