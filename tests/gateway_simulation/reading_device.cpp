#include "tests/gateway_simulation/reading_device.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway::simulation {

reading_device::reading_device(surroundings& in, device_settings how, std::string filter,
                               std::optional<milliseconds> work_time)
    : device{in, std::move(how)}, filter_{std::move(filter)}, work_time_{work_time} {
  if (settings_.version == mqtt::protocol_version::v5 && in.loop.one_in(2))
    receive_maximum_ = 3;
}

bool reading_device::is_owed(const std::string& topic) const {
  return is_subscribed_ && settings_.is_persistent && work_time_ && mqtt::matches(filter_, topic);
}

void reading_device::forget_work() {
  ++boots_;
  working_.clear();
  unanswered_.clear();
}

void reading_device::reboot() {
  forget_work();
  lose_connection(true);
}

void reading_device::on_connected(bool is_present) {
  in_flight_.clear();
  if (!is_present) {
    forget_work();
    unreleased_.clear();
    is_subscribed_ = false;
  }
  // If the CONNACK that reports the loss of a session is lost too, the next one reports the new session as present.
  if (!is_subscribed_ || world_.loop.one_in(2) || world_.records.has_lost_store)
    send(mqtt::subscribe{1, {}, {{filter_, settings_.quality}}});
  for (const auto& each : std::exchange(unanswered_, {}))
    answer(each);
}

void reading_device::on_packet(const mqtt::packet& packet) {
  is_subscribed_ = is_subscribed_ || std::holds_alternative<mqtt::suback>(packet);
  if (const auto* published = std::get_if<mqtt::publish>(&packet))
    take_publish(*published);
  if (const auto* released = std::get_if<mqtt::pubrel>(&packet)) {
    unreleased_.erase(released->id);
    in_flight_.erase(released->id);
    send(mqtt::pubcomp{released->id, {}, {}});
  }
}

void reading_device::take_publish(const mqtt::publish& packet) {
  trace("gets " + (packet.topic == unreadable_topic ? "a notice" : name_of(as_text(packet.payload))) + " with id " +
        std::to_string(packet.id) + (packet.dup ? " again" : ""));
  // An answer to a duplicate may be on its way already.
  if (!packet.dup)
    in_flight_.insert(packet.id);
  require(in_flight_.size() <= receive_maximum_, "the Receive Maximum of " + settings_.client_id + " is exceeded");
  if (unreleased_.contains(packet.id))
    return answer(packet);
  const auto [earlier, is_new] = working_.emplace(packet.id, packet.payload);
  require(is_new || (packet.dup && (earlier->second == packet.payload || packet.topic == unreadable_topic)),
          settings_.client_id + " gets another delivery under a packet id that is in use");
  if (!is_new || !work_time_)
    return;
  world_.loop.in_order(busy_until_, world_.loop.up_to(*work_time_), [this, packet, boot = boots_] {
    if (boot != boots_)
      return;
    working_.erase(packet.id);
    process(packet);
    answer(packet);
  });
}

void reading_device::process(const mqtt::publish& packet) {
  if (packet.quality == mqtt::qos::exactly_once)
    unreleased_.insert(packet.id);
  if (packet.topic == unreadable_topic)
    return;
  auto& records = world_.records;
  auto& record = records.of(as_text(packet.payload));
  if (!packet.topic.starts_with("from/")) {
    ++(settings_.account->name == "source" ? record.local_deliveries : record.deliveries_across);
    return;
  }
  record.is_processed = true;
  record.owed_to.erase(this);
  const auto id = packet.props.find_user("signet-id");
  const bool is_exactly_once = id && packet.quality == mqtt::qos::exactly_once && settings_.is_persistent &&
                               !records.has_lost_store && !records.has_restored_cluster;
  require(!is_exactly_once || processed_ids_.emplace(*id).second,
          name_of(as_text(packet.payload)) + " is delivered twice with QoS 2");
}

void reading_device::answer(const mqtt::publish& packet) {
  if (!is_connected())
    return unanswered_.push_back(packet);
  if (packet.quality == mqtt::qos::exactly_once)
    return send(mqtt::pubrec{packet.id, {}, {}});
  in_flight_.erase(packet.id);
  send(mqtt::puback{packet.id, {}, {}});
}

} // namespace signet::gateway::simulation
