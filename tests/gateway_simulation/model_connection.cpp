#include "tests/gateway_simulation/model_connection.hpp"

#include "actors/session/payloads.hpp"
#include "clients/cpp/inbox_reader.hpp"
#include "clients/cpp/lane_delivery.hpp"

namespace signet::gateway::simulation {

using mqtt::property_id;

status model_connection::write(bytes_view data, deadline) {
  if (data.size() > cluster_.packet_bytes_max)
    interrupt(false);
  if (health_ != health::up)
    return health_ == health::closed ? fail(ec::io, "the node has closed the connection") : status{};
  decoder_.append(data);
  std::visit([this](const auto& packet) { this->take(packet); }, std::get<mqtt::packet>(decoder_.next()));
  return {};
}

result<bytes> model_connection::read(deadline until) {
  auto& loop = cluster_.loop;
  while (loop.now() < until && health_ != health::closed) {
    loop.wait(-1, 0, std::min(until, loop.now() + (output_.empty() ? 50ms : 1ms + loop.up_to(8ms))));
    if (!output_.empty())
      break;
  }
  if (health_ == health::closed)
    return fail(ec::io, "the node has closed the connection");
  return std::exchange(output_, {});
}

void model_connection::watch(std::function<void()> on_readable) {
  on_readable_ = std::move(on_readable);
  notify();
}

void model_connection::notify() {
  if (on_readable_ && (!output_.empty() || health_ == health::closed))
    std::exchange(on_readable_, nullptr)();
}

void model_connection::interrupt(bool silently) {
  health_ = std::max(health_, silently ? health::silent : health::closed);
  output_.clear();
  notify();
}

void model_connection::send(const mqtt::packet& packet) {
  append(output_, mqtt::encode(packet, mqtt::role::server, mqtt::protocol_version::v5).value());
  notify();
}

void model_connection::send(const std::string& topic, bytes payload, mqtt::packet_id id) {
  send(mqtt::publish{
      false, id == 0 ? mqtt::qos::at_most_once : mqtt::qos::at_least_once, false, topic, id, {}, std::move(payload)});
}

void model_connection::take(const mqtt::connect& packet) {
  user_ = parse_login_hello(packet.props.find_binary(property_id::authentication_data).value()).value();
  const login_transcript transcript{
      cluster_.id,     cluster_.node_key.public_half(), random_id<login_nonce>(system_random()), user_, {},
      packet.client_id};
  mqtt::auth challenge{mqtt::reason_code::continue_authentication, {}};
  challenge.props.add(property_id::authentication_method, std::string{login_method});
  challenge.props.add(property_id::authentication_data, encode(sign_as_node(cluster_.node_key, transcript)));
  send(challenge);
}

void model_connection::take(const mqtt::auth&) {
  mqtt::connack answer;
  answer.props.add(property_id::maximum_packet_size, cluster_.packet_bytes_max);
  send(answer);
}

void model_connection::take(const mqtt::subscribe& packet) {
  send(mqtt::suback{packet.id, {}, std::vector(packet.filters.size(), mqtt::reason_code::granted_qos_1)});
  if (packet.filters.front().filter == client_core::inbox_topic)
    delivered_ = start_.value_or(cluster_.state.people[user_.who].cursor);
  deliver();
}

void model_connection::take(const mqtt::publish& packet) {
  if (packet.topic == client_core::outbox_topic && !cluster_.is_fence_met())
    return interrupt(false);
  if (packet.topic == client_core::outbox_topic) {
    send(client_core::receipts_topic, make_receipt(cluster_.take_batch(packet.payload)));
  } else if (packet.topic == client_core::session_topic) {
    if (const auto asked = read_session_request(packet.payload).value();
        const auto* from = std::get_if<deliver_from_request>(&asked))
      start_ = value(from->first) - 1;
  } else if (packet.topic == "signet/v1/ack") {
    cluster_.move_cursor(user_.who, value(read_position(packet.payload).value()));
  } else if (packet.topic == "signet/v1/readers") {
    const auto answer =
        cluster_.answer_readers(user_.who, user_.device_key, nlohmann::json::parse(as_text(packet.payload)));
    send(packet.topic, to_bytes(as_bytes(answer.dump())));
  } else if (packet.topic == "signet/v1/identity") {
    const auto request = read_identity_request(packet.payload).value();
    const auto& found = cluster_.identities.at(std::get<by_permalink>(request.what).who);
    send(packet.topic,
         make_identity_answer({request.correlation, ec::ok, {}, {{to_bytes(found.newest().serialised())}}}));
  }
  if (packet.id != 0)
    send(mqtt::puback{packet.id, {}, {}});
}

void model_connection::take(const mqtt::puback&) {
  --deliveries_in_flight_;
  deliver();
}

void model_connection::deliver() {
  const auto& inbox = cluster_.state.people[user_.who].inbox;
  for (; health_ == health::up && delivered_ && *delivered_ < inbox.size() && deliveries_in_flight_ < 4;
       ++deliveries_in_flight_) {
    delivery_builder packed{128 << 10};
    for (auto& last = *delivered_; last < inbox.size(); ++last) {
      const auto& [batch, leaf, index, expires, message] = inbox[last];
      const inbox_position position{last + 1};
      if (!(cluster_.has_expired(inbox[last]) ? packed.add_reference(position, index, batch->link(leaf), 1, true)
                                              : packed.add(position, index, *batch, leaf)))
        break;
    }
    send(client_core::inbox_topic, packed.finish(), 1);
  }
}

} // namespace signet::gateway::simulation
