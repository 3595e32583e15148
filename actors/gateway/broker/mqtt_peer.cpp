#include "actors/gateway/broker/mqtt_peer.hpp"

#include "messages/mqtt/codec.hpp"

namespace signet::gateway {

void mqtt_peer::refuse(mqtt::protocol_version version, mqtt::reason_code code, const std::string& reason) {
  mqtt::connack answer{false, mqtt::nearest_v311(code), {}};
  if (version == mqtt::protocol_version::v5)
    answer = {false, code, mqtt::properties{}.add(mqtt::property_id::reason_string, reason)};
  (void)link->offer(answer);
  close();
}

void mqtt_peer::close() {
  link->close();
  if (on_close)
    on_close();
}

} // namespace signet::gateway
