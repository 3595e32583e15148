#pragma once
// A publish that the gateway hands to MQTT clients of the same account.

#include "messages/ids.hpp"
#include "messages/mqtt/packets.hpp"

#include <memory>

namespace signet::gateway {

/// Roughly.
std::size_t size_in_memory(const mqtt::publish& packet);

struct local_message {
  mqtt::publish packet;
  wall_ms expires{}; ///< 0: never

  bool has_expired(wall_ms now) const { return value(expires) != 0 && now >= expires; }
  std::size_t size_bytes() const { return size_in_memory(packet); }
};
using local_message_ptr = std::shared_ptr<const local_message>;

/// For the store: expiry u64 ‖ the PUBLISH packet of MQTT 5.
bytes encode_local_message(const local_message& message);
local_message_ptr decode_local_message(bytes_view row);

} // namespace signet::gateway
