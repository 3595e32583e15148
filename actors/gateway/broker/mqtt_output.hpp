#pragma once
// The publishes on their way to one MQTT client, with its limits on their size and number.

#include "actors/gateway/broker/local_message.hpp"
#include "actors/gateway/broker/mqtt_peer.hpp"
#include "actors/gateway/relay/received.hpp"

#include <deque>

namespace signet::gateway {

struct delivery {
  local_message_ptr message;
  mqtt::qos quality = mqtt::qos::at_most_once;
  bool retain = false;
  std::optional<message_id> from_inbox{};
};

class mqtt_output {
public:
  struct handlers {
    /// It has been written with QoS 0.
    std::function<void(const delivery&)> on_written;
    std::function<void(const delivery&, std::size_t bytes_max)> on_too_large;
  };
  mqtt_output(client_link& link, const mqtt::connect& hello);

  /// False: the client is too far behind, and nothing was queued.
  [[nodiscard]] bool push(delivery what);
  /// Returns the message of the inbox that this PUBACK acknowledges, if any.
  std::optional<message_id> take_puback(mqtt::packet_id id);
  /// Writes what the limits allow. `packet_bytes_max` 0: no limit but the client's. False: the socket is busy; call it
  /// again soon.
  [[nodiscard]] bool flush(std::size_t packet_bytes_max, const handlers& tell);
  bool is_full() const { return queued_bytes_ > (256 << 10); }
  /// These concern the messages that are not written yet.
  bool has_inbox_messages() const;
  std::vector<message_id> discard_inbox_messages();

private:
  client_link& link_;
  const mqtt::protocol_version version_;
  const std::size_t in_flight_max_, client_bytes_max_;
  std::deque<delivery> queued_;
  std::size_t queued_bytes_ = 0;
  std::map<mqtt::packet_id, std::optional<message_id>> in_flight_;
  mqtt::packet_id last_id_ = 0;
};

} // namespace signet::gateway
