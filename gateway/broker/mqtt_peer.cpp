#include "gateway/broker/mqtt_peer.hpp"

#include "gateway/runtime/monitoring.hpp"
#include "messages/mqtt/codec.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {

mqtt::properties reason_properties(const std::string& reason) {
  return mqtt::is_text(reason) && !reason.empty() ? mqtt::properties{}.add(mqtt::property_id::reason_string, reason)
                                                  : mqtt::properties{};
}

void mqtt_peer::log_end(std::string_view code, const std::string& reason, bool is_expected) {
  if (!is_end_logged.exchange(true))
    log_frequent("connection_closed", subject + " code=" + std::string{code},
                 " from=" + link->source() + (subject.empty() ? "" : log_field("client", client_id)) +
                     log_field("reason", reason),
                 !is_expected);
}

void mqtt_peer::refuse(mqtt::protocol_version version, mqtt::reason_code code, const std::string& reason) {
  mqtt::connack answer{false, mqtt::nearest_v311(code), {}};
  if (version == mqtt::protocol_version::v5)
    answer = {false, code, reason_properties(reason)};
  log_end(mqtt::name(code), reason);
  (void)link->offer(answer);
  close();
}

void mqtt_peer::close() {
  link->close();
  if (on_close)
    on_close();
}

} // namespace signet::gateway
