#include "actors/gateway/broker/local_message.hpp"

#include "actors/gateway/relay/store.hpp"
#include "messages/mqtt/codec.hpp"

namespace signet::gateway {

bytes encode_local_message(const local_message& message) {
  auto packet = message.packet;
  packet.id = packet.quality == mqtt::qos::at_most_once ? 0 : 1;
  packet.dup = false;
  bytes out;
  append_u64(out, value(message.expires));
  append(out, mqtt::encode(packet, mqtt::role::server, mqtt::protocol_version::v5).value());
  return out;
}

local_message_ptr decode_local_message(bytes_view row) {
  row_reader fields{row};
  const wall_ms expires{fields.number()};
  mqtt::decoder decoder{mqtt::role::server, mqtt::limits::none(), mqtt::protocol_version::v5};
  decoder.append(fields.rest());
  return std::make_shared<const local_message>(
      local_message{std::get<mqtt::publish>(std::get<mqtt::packet>(decoder.next())), expires});
}

} // namespace signet::gateway
