#pragma once
// A publish that the gateway hands to its MQTT clients without the cluster.

#include "messages/errors.hpp"
#include "messages/ids.hpp"
#include "messages/mqtt/packets.hpp"

#include <memory>

namespace signet::gateway {

struct topic_source;

/// Roughly.
std::size_t size_in_memory(const mqtt::publish& packet);

struct local_message {
  mqtt::publish packet;
  wall_ms expires{};                      ///< 0: never
  std::shared_ptr<topic_source> source{}; ///< null unless it has come through the topic_exchange
  std::uint64_t position = 0;             ///< in the topic_log; 0: it is not stored there
  std::uint64_t row = 0;                  ///< the position that names its row there

  bool has_expired(wall_ms now) const { return value(expires) != 0 && now >= expires; }
  std::size_t size_bytes() const { return size_in_memory(packet); }
};
using local_message_ptr = std::shared_ptr<const local_message>;

/// quota: an account that retains so many other bytes cannot retain this message too.
status check_retained_size(std::size_t other_bytes, const local_message& message);

/// For the store: expiry u64 ‖ the PUBLISH packet of MQTT 5.
bytes encode_local_message(const local_message& message);
local_message_ptr decode_local_message(bytes_view row);

} // namespace signet::gateway
