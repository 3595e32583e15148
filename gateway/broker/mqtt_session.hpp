#pragma once
// The state of an MQTT client that can outlive its connection.

#include "gateway/broker/session_queue.hpp"
#include "gateway/core/inbox_readers.hpp"

namespace signet::gateway {

class mqtt_connection;

inline constexpr std::uint32_t session_expiry_max_s = 30 * 86'400;
/// Of queued deliveries. The first is twice what an account may retain. The second is for all persistent sessions of an
/// account.
inline constexpr std::size_t session_bytes_max = 64 << 20, account_sessions_bytes_max = 256 << 20;

struct subscription_options {
  mqtt::qos quality_max = mqtt::qos::at_most_once;
  bool no_local = false, retain_as_published = false;
  std::uint32_t identifier = 0; ///< 0: none

  /// A session gets one delivery for all its matching subscriptions that are not shared.
  void apply_to(delivery& what) const {
    what.quality = std::max(what.quality, std::min(quality_max, what.message->packet.quality));
    what.retain = what.retain || (retain_as_published && what.message->packet.retain);
    if (identifier != 0)
      what.identifiers.push_back(identifier);
  }
};

struct mqtt_session : std::enable_shared_from_this<mqtt_session> {
  mqtt_session(account_context& context, std::uint64_t own_token, std::uint32_t lifetime_s, gauge_share& account_bytes)
      : token{own_token}, expiry_s{lifetime_s}, queue{context, own_token, lifetime_s > 0, account_bytes} {}
  bool is_persistent() const { return expiry_s > 0; }

  /// Under which it acknowledges the inbox.
  std::string reader() const { return is_persistent() ? session_reader(client_id) : clean_reader; }

  const std::uint64_t token; ///< random; distinguishes the sessions that have had one client id
  std::uint32_t expiry_s;    ///< once it is 0, it stays 0
  std::string client_id;
  std::map<std::string, subscription_options> subscriptions; ///< by filter
  session_queue queue;

  mqtt_connection* connection = nullptr;
  wall_ms ends{}; ///< while there is no connection
  /// The fingerprints of its QoS 2 publishes that the account's subscribers have been given, until PUBREL.
  std::map<mqtt::packet_id, digest> unreleased;
  bool has_packet_keys = false;
};
using session_ptr = std::shared_ptr<mqtt_session>;

} // namespace signet::gateway
