// The packets of an MQTT connection that has been accepted.
#include "actors/gateway/broker/mqtt_broker.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// Grants at most QoS 1. `is_new` says whether the session did not have this filter.
mqtt::reason_code add_subscription(mqtt_session& to, mqtt::subscription wanted, bool& is_new) {
  constexpr std::size_t subscriptions_max = 1'024;
  const auto existing = std::ranges::find(to.subscriptions, wanted.filter, &mqtt::subscription::filter);
  is_new = existing == to.subscriptions.end();
  if (mqtt::is_shared(wanted.filter))
    return mqtt::reason_code::shared_subscriptions_not_supported;
  if (is_new && to.subscriptions.size() >= subscriptions_max)
    return mqtt::reason_code::quota_exceeded;
  wanted.quality_max = std::min(wanted.quality_max, mqtt::qos::at_least_once);
  const auto granted = static_cast<mqtt::reason_code>(wanted.quality_max);
  (is_new ? to.subscriptions.emplace_back() : *existing) = std::move(wanted);
  return granted;
}

} // namespace

void mqtt_broker::receive(const peer_ptr& peer, std::vector<mqtt::packet> packets, const credit_ptr& credit) {
  const auto found = connections_.find(peer.get());
  if (found == connections_.end())
    return peer->close();
  for (const auto connection = found->second; auto& each : packets)
    if (!connection->has_failed() || std::holds_alternative<mqtt::publish>(each))
      handle(connection, std::move(each), credit);
}

void mqtt_broker::handle(const connection_ptr& from, mqtt::packet packet, const credit_ptr& credit) {
  switch (mqtt::type_of(packet)) {
    using enum mqtt::packet_type;
    case publish: return on_publish(from, std::get<mqtt::publish>(std::move(packet)), credit);
    case puback: return from->take_puback(std::get<mqtt::puback>(packet));
    case pubrel: {
      const auto id = std::get<mqtt::pubrel>(packet).id;
      return publisher_.release(*from->session, id, [from, id, credit] { from->send(mqtt::pubcomp{id, {}, {}}); });
    }
    case subscribe: return on_subscribe(from, std::get<mqtt::subscribe>(packet), credit);
    case unsubscribe: return on_unsubscribe(from, std::get<mqtt::unsubscribe>(packet), credit);
    case pingreq: return from->send(mqtt::pingresp{});
    case disconnect: return on_disconnect(from, std::get<mqtt::disconnect>(packet));
    default:
      return from->fail(mqtt::reason_code::protocol_error,
                        std::string{name(mqtt::type_of(packet))} + " is not expected");
  }
}

void mqtt_broker::on_publish(const connection_ptr& from, mqtt::publish packet, const credit_ptr& credit) {
  if (const auto wrong = from->aliases.resolve(packet))
    return from->fail(*wrong, "the topic alias is not known");
  packet.props.remove(mqtt::property_id::topic_alias);
  // Without an answer, the client sends it again on its next connection.
  if (from->refuses_input() || context_.shared.is_stopping) {
    context_.shared.counts.messages_dropped += packet.quality == mqtt::qos::at_most_once ? 1 : 0;
    return;
  }
  const auto ticket = from->expect_answer(packet);
  const auto on_outcome = [this, from, ticket, credit](const status& outcome) {
    const bool did_refuse_input = from->refuses_input();
    from->answer(ticket, outcome);
    if (!did_refuse_input && from->refuses_input())
      outbox_.withdraw(from->unanswered_submissions(ticket),
                       {ec::not_found, "an earlier publish has ended the connection"});
  };
  from->note_submission(ticket, publisher_.publish(make_local_message(std::move(packet)), from->session, on_outcome));
}

void mqtt_broker::on_subscribe(const connection_ptr& from, const mqtt::subscribe& packet, const credit_ptr& credit) {
  if (packet.props.has(mqtt::property_id::subscription_identifier))
    return from->fail(mqtt::reason_code::subscription_identifiers_not_supported, "subscribe without an identifier");
  mqtt::suback answer{packet.id, {}, {}};
  std::vector<mqtt::subscription> want_retained;
  for (const auto& each : packet.filters) {
    bool is_new = false;
    const auto code = add_subscription(*from->session, each, is_new);
    const bool is_refused = mqtt::is_refusal(code);
    answer.codes.push_back(
        is_refused && from->version != mqtt::protocol_version::v5 ? mqtt::reason_code::unspecified_error : code);
    if (!is_refused &&
        (each.retained == mqtt::retain_handling::always || (each.retained == mqtt::retain_handling::if_new && is_new)))
      want_retained.push_back({each.filter, static_cast<mqtt::qos>(code)});
  }
  subscribers_.add(from.get(), from->session->subscriptions);
  // The inbox may deliver before SUBACK does, which MQTT allows. Waiting would let later messages overtake earlier
  // ones.
  if (from->session->expiry_s > 0)
    follow_inbox(from);
  sessions_.save(*from->session, [this, from, answer, want_retained, credit] {
    from->send(answer);
    for (const auto& wanted : want_retained)
      for (const auto& each : retained_.find(wanted.filter))
        from->deliver_retained(each, wanted.quality_max);
    if (from->session->expiry_s == 0)
      follow_inbox(from);
  });
}

void mqtt_broker::on_unsubscribe(const connection_ptr& from, const mqtt::unsubscribe& packet,
                                 const credit_ptr& credit) {
  auto& subscriptions = from->session->subscriptions;
  subscribers_.remove(from.get(), subscriptions);
  mqtt::unsuback answer{packet.id, {}, {}};
  for (const auto& filter : packet.filters) {
    const auto count =
        std::erase_if(subscriptions, [&](const mqtt::subscription& each) { return each.filter == filter; });
    if (from->version == mqtt::protocol_version::v5)
      answer.codes.push_back(count > 0 ? mqtt::reason_code::success : mqtt::reason_code::no_subscription_existed);
  }
  subscribers_.add(from.get(), subscriptions);
  follow_inbox(from);
  sessions_.save(*from->session, [from, answer, credit] { from->send(answer); });
}

void mqtt_broker::on_disconnect(const connection_ptr& from, const mqtt::disconnect& packet) {
  if (const auto expiry_s = packet.props.find_number(mqtt::property_id::session_expiry_interval)) {
    if (from->session->expiry_s == 0 && *expiry_s != 0)
      return from->fail(mqtt::reason_code::protocol_error, "CONNECT has not asked for a session expiry");
    from->session->expiry_s = std::min(*expiry_s, session_expiry_max_s);
  }
  if (packet.code == mqtt::reason_code::normal_disconnection)
    from->will.reset();
  from->peer->close();
  from->fail(mqtt::reason_code::normal_disconnection, {});
}

} // namespace signet::gateway
