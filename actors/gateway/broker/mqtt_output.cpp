#include "actors/gateway/broker/mqtt_output.hpp"

#include "messages/mqtt/codec.hpp"

namespace signet::gateway {
namespace {

constexpr std::uint32_t deliveries_in_flight_max = 128;

mqtt::publish packet_for(const delivery& what, mqtt::protocol_version version, wall_ms now) {
  auto out = what.message->packet;
  out.dup = false;
  out.id = 0;
  out.quality = what.quality;
  out.retain = what.retain;
  out.props.remove(mqtt::property_id::message_expiry_interval);
  if (version == mqtt::protocol_version::v311)
    out.props = {};
  else if (const auto expires = value(what.message->expires); expires != 0)
    out.props.add(mqtt::property_id::message_expiry_interval, static_cast<std::uint32_t>(std::min<std::uint64_t>(
                                                                  (expires - value(now) - 1) / 1'000 + 1, UINT32_MAX)));
  return out;
}

} // namespace

mqtt_output::mqtt_output(client_link& link, const mqtt::connect& hello)
    : link_{link}, version_{hello.version},
      in_flight_max_{std::min(hello.props.find_number(mqtt::property_id::receive_maximum).value_or(UINT16_MAX),
                              deliveries_in_flight_max)},
      client_bytes_max_{hello.props.find_number(mqtt::property_id::maximum_packet_size).value_or(UINT32_MAX)} {}

bool mqtt_output::push(delivery what) {
  // Twice what an account may retain. The payloads are shared between clients.
  constexpr std::size_t queued_bytes_max = 64 << 20;
  if (queued_bytes_ > queued_bytes_max)
    return false;
  queued_bytes_ += what.message->size_bytes();
  queued_.push_back(std::move(what));
  return true;
}

bool mqtt_output::has_inbox_messages() const {
  return std::ranges::any_of(queued_, [](const delivery& each) { return each.from_inbox.has_value(); });
}

std::vector<message_id> mqtt_output::discard_inbox_messages() {
  std::vector<message_id> out;
  std::erase_if(queued_, [&](const delivery& each) {
    if (!each.from_inbox)
      return false;
    queued_bytes_ -= each.message->size_bytes();
    out.push_back(*each.from_inbox);
    return true;
  });
  return out;
}

std::optional<message_id> mqtt_output::take_puback(mqtt::packet_id id) {
  const auto found = in_flight_.extract(id);
  return found ? found.mapped() : std::nullopt;
}

bool mqtt_output::flush(std::size_t packet_bytes_max, const handlers& tell) {
  constexpr std::size_t unwritten_bytes_max = 128 << 10;
  const auto bytes_max = packet_bytes_max == 0 ? client_bytes_max_ : std::min(packet_bytes_max, client_bytes_max_);
  while (!queued_.empty() &&
         (queued_.front().quality == mqtt::qos::at_most_once || in_flight_.size() < in_flight_max_)) {
    if (link_.queued() > unwritten_bytes_max)
      return false;
    const auto next = std::move(queued_.front());
    queued_.pop_front();
    queued_bytes_ -= next.message->size_bytes();
    const auto now = system_clock().wall();
    if (next.message->has_expired(now))
      continue;
    auto packet = packet_for(next, version_, now);
    while (packet.quality != mqtt::qos::at_most_once && (packet.id == 0 || in_flight_.contains(packet.id)))
      packet.id = ++last_id_;
    const auto id = packet.id;
    if (!mqtt::encode_publish_head(packet, packet.payload.size(), mqtt::role::server, version_, bytes_max))
      tell.on_too_large(next, bytes_max);
    else if (!link_.offer(std::move(packet)))
      break; // it is closed
    else if (id != 0)
      in_flight_[id] = next.from_inbox;
    else
      tell.on_written(next);
  }
  return true;
}

} // namespace signet::gateway
