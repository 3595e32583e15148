#include "gateway/store/local_message.hpp"

#include "gateway/store/store.hpp"
#include "messages/mqtt/codec.hpp"

namespace signet::gateway {

std::size_t size_in_memory(const mqtt::publish& packet) {
  auto size = 256 + packet.topic.size() + packet.payload.size();
  for (const auto& each : packet.props) {
    size += sizeof each;
    if (const auto* pair = std::get_if<mqtt::text_pair>(&each.value))
      size += pair->first.size() + pair->second.size();
    else if (const auto* text = std::get_if<std::string>(&each.value))
      size += text->size();
    else if (const auto* data = std::get_if<bytes>(&each.value))
      size += data->size();
  }
  return size;
}

status check_retained_size(std::size_t other_bytes, const local_message& message) {
  constexpr std::size_t bytes_max = 32 << 20;
  if (message.packet.payload.empty() || other_bytes + message.size_bytes() <= bytes_max)
    return {};
  return fail(ec::quota,
              "an account may retain 32 MiB; delete a retained message by retaining an empty one on its topic");
}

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
