#include "tests/gateway_simulation/publishing_device.hpp"

namespace signet::gateway::simulation {

std::list<publishing_device::pending>::iterator publishing_device::find(mqtt::packet_id id) {
  return std::ranges::find_if(pending_, [id](const pending& each) { return each.packet.id == id; });
}

void publishing_device::publish(message_record what, std::size_t padding) {
  // It uses an id again as soon as that is free.
  mqtt::publish packet{false, settings_.quality, false, what.topic, 1, {}, {}};
  for (const auto& each : pending_)
    packet.id = std::max(packet.id, static_cast<mqtt::packet_id>(each.packet.id + 1));
  if (settings_.version != mqtt::protocol_version::v5)
    what.ttl_s = 0;
  if (what.ttl_s != 0)
    packet.props.add(mqtt::property_id::message_expiry_interval, what.ttl_s);
  what.is_exactly_once = settings_.is_persistent && settings_.quality == mqtt::qos::exactly_once;
  packet.payload = to_bytes(as_bytes(world_.records.add(std::move(what), padding)));
  transmit(pending_.emplace_back(pending{std::move(packet)}));
}

void publishing_device::transmit(pending& what) {
  if (what.is_released)
    return send(mqtt::pubrel{what.packet.id, {}, {}});
  if (!is_connected())
    return;
  trace("publishes " + name_of(as_text(what.packet.payload)) + " on " + what.packet.topic);
  what.packet.dup = world_.records.of(as_text(what.packet.payload)).attempts++ > 0;
  send(what.packet);
}

void publishing_device::on_connected(bool) {
  for (auto& each : pending_)
    transmit(each);
}

void publishing_device::on_packet(const mqtt::packet& packet) {
  if (const auto* acknowledged = std::get_if<mqtt::puback>(&packet))
    take_answer(acknowledged->id, acknowledged->code);
  else if (const auto* got = std::get_if<mqtt::pubrec>(&packet))
    take_answer(got->id, got->code);
  else if (const auto* completed = std::get_if<mqtt::pubcomp>(&packet))
    pending_.remove_if([&](const pending& each) { return each.is_released && each.packet.id == completed->id; });
}

void publishing_device::take_answer(mqtt::packet_id id, mqtt::reason_code code) {
  const auto found = find(id);
  require(found != pending_.end() && !found->is_released, "an answer has no publish");
  const auto payload = as_text(found->packet.payload);
  auto& record = world_.records.of(payload);
  trace("gets " + std::string{name(code)} + " for " + name_of(payload));
  record.is_answered = true;
  record.is_refused =
      mqtt::is_refusal(code) || (settings_.version != mqtt::protocol_version::v5 &&
                                 world_.find(settings_.account->name)->has_set_aside(payload) && !record.was_accepted);
  require(record.is_refused || record.was_accepted || !record.topic.starts_with("to/"),
          name_of(payload) + " is acknowledged, and is neither in the cluster nor set aside");
  found->is_released = settings_.quality == mqtt::qos::exactly_once && !mqtt::is_refusal(code);
  found->is_released ? transmit(*found) : void(pending_.erase(found));
}

} // namespace signet::gateway::simulation
