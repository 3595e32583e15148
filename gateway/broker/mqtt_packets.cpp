// The packets of an MQTT connection that has been accepted.
#include "gateway/broker/mqtt_broker.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// Following the inbox looks at all subscriptions of a session, so other changes skip it.
bool concerns_inbox(const account_config& account, std::ranges::range auto&& filters) {
  return std::ranges::any_of(filters, [&](const std::string& each) { return may_match_inbox(account, each); });
}

} // namespace

void mqtt_broker::receive(const peer_ptr& peer, std::vector<mqtt::packet> packets, const credit_ptr& credit) {
  const auto found = connections_.find(peer.get());
  if (found == connections_.end())
    return;
  const auto connection = found->second;
  connection->output.hold(credit);
  sessions_.note_activity(*connection->session);
  for (auto& each : packets)
    if (!connection->has_ended() || std::holds_alternative<mqtt::publish>(each))
      handle(connection, std::move(each), credit);
}

void mqtt_broker::handle(const connection_ptr& from, mqtt::packet packet, const credit_ptr& credit) {
  const auto take_answer = [&](const auto& answer) { from->take_answer(answer.type, answer.id, answer.code); };
  switch (mqtt::type_of(packet)) {
    using enum mqtt::packet_type;
    case publish: return on_publish(from, std::get<mqtt::publish>(std::move(packet)), credit);
    case puback: return take_answer(std::get<mqtt::puback>(packet));
    case pubrec: return take_answer(std::get<mqtt::pubrec>(packet));
    case pubcomp: return take_answer(std::get<mqtt::pubcomp>(packet));
    case pubrel:
      sessions_.release(*from->session, std::get<mqtt::pubrel>(packet).id);
      return from->send(mqtt::pubcomp{std::get<mqtt::pubrel>(packet).id, {}, {}});
    case subscribe: return on_subscribe(from, std::get<mqtt::subscribe>(packet));
    case unsubscribe: return on_unsubscribe(from, std::get<mqtt::unsubscribe>(packet));
    case pingreq: return from->send(mqtt::pingresp{});
    case disconnect: return on_disconnect(from, std::get<mqtt::disconnect>(packet));
    default:
      return from->end(mqtt::reason_code::protocol_error,
                       std::string{name(mqtt::type_of(packet))} + " is not expected");
  }
}

void mqtt_broker::on_publish(const connection_ptr& from, mqtt::publish packet, const credit_ptr& credit) {
  if (const auto wrong = from->aliases.resolve(packet))
    return from->end(*wrong, "the topic alias is not known");
  packet.props.remove(mqtt::property_id::topic_alias);
  // Without an answer, the client sends it again on its next connection.
  if (from->has_ended() || from->answers.closing_refusal() || context_.shared.is_stopping) {
    context_.shared.counts.messages_dropped += packet.quality == mqtt::qos::at_most_once ? 1 : 0;
    return;
  }
  const auto ticket = from->answers.expect(packet);
  const auto message = make_local_message(std::move(packet), context_.wall());
  auto on_outcome = [this, from, ticket, message, credit](const status& outcome) {
    answer_publish(*from, ticket, message, outcome);
  };
  from->answers.note_submission(ticket, publisher_.publish(message, from->session, std::move(on_outcome), {}, credit));
}

void mqtt_broker::answer_publish(mqtt_connection& to, std::uint64_t ticket, const local_message_ptr& message,
                                 const status& outcome) {
  if (outcome || to.answers.can_refuse(message->packet.quality))
    return to.answer(ticket, outcome);
  const auto& why = outcome.error();
  const bool was_closing = to.answers.closing_refusal().has_value();
  const bool is_in_loop = !was_closing && ((to.sets_refusals_aside && refusals::is_lasting(why)) ||
                                           refusals_.note_attempt(to.peer->client_id, message->packet, why));
  if (is_in_loop && refusals_.set_aside(publisher_.describe_refusal(message, to.session->client_id, why))) {
    to.sets_refusals_aside = true;
    return to.answer(ticket, {});
  }
  to.answer(ticket, outcome);
  if (!was_closing && !to.has_ended())
    outbox_.withdraw(to.answers.undecided_submissions(ticket),
                     {ec::not_found, "an earlier publish has ended the connection"});
}

mqtt::reason_code mqtt_broker::add_subscription(mqtt_connection& from, const mqtt::subscription& wanted,
                                                std::uint32_t identifier) {
  constexpr std::size_t subscriptions_max = 10'000;
  auto& session = *from.session;
  if (!session.subscriptions.contains(wanted.filter) && session.subscriptions.size() >= subscriptions_max) {
    log_warning("too_many_subscriptions", context_.subject(), log_field("client", session.client_id));
    return from.version == mqtt::protocol_version::v5 ? mqtt::reason_code::quota_exceeded
                                                      : mqtt::reason_code::unspecified_error;
  }
  // With QoS 2, MQTT would forbid giving the messages of a dead client to another one.
  const bool is_shared = mqtt::is_shared(wanted.filter);
  const subscription_options options{
      is_shared ? std::min(wanted.quality_max, mqtt::qos::at_least_once) : wanted.quality_max,
      !is_shared && (wanted.no_local || from.is_bridge), wanted.retain_as_published || from.is_bridge, identifier};
  topics_.prepare_subscription(session, wanted.filter);
  const bool existed = sessions_.subscribe(session, wanted.filter, options);
  follow_shared(wanted.filter);
  publisher_.gather_shared(wanted.filter);
  if (!is_shared && (wanted.retained == mqtt::retain_handling::always ||
                     (wanted.retained == mqtt::retain_handling::if_new && !existed)))
    for (const auto& each : retained_.find(wanted.filter)) {
      delivery added{each, mqtt::qos::at_most_once, true};
      options.apply_to(added);
      if (session.queue.size_bytes() <= session_bytes_max) // beyond that, the session ends
        session.queue.push(std::move(added));
    }
  return static_cast<mqtt::reason_code>(options.quality_max);
}

void mqtt_broker::on_subscribe(const connection_ptr& from, const mqtt::subscribe& packet) {
  const auto identifier = packet.props.find_number(mqtt::property_id::subscription_identifier).value_or(0);
  mqtt::suback answer{packet.id, {}, {}};
  for (const auto& each : packet.filters)
    answer.codes.push_back(add_subscription(*from, each, identifier));
  from->send(std::move(answer));
  if (!concerns_inbox(*context_.config, packet.filters | std::views::transform(&mqtt::subscription::filter)))
    return;
  follow_filters(*from->session);
  from->follow_inbox();
}

void mqtt_broker::on_unsubscribe(const connection_ptr& from, const mqtt::unsubscribe& packet) {
  mqtt::unsuback answer{packet.id, {}, {}};
  for (const auto& filter : packet.filters) {
    const bool existed = sessions_.unsubscribe(*from->session, filter);
    follow_shared(filter);
    if (existed && mqtt::is_shared(filter) && sessions_.subscribers().find(filter) == nullptr)
      inbox_.readers().follow(filter, {});
    if (from->version == mqtt::protocol_version::v5)
      answer.codes.push_back(existed ? mqtt::reason_code::success : mqtt::reason_code::no_subscription_existed);
  }
  from->send(std::move(answer));
  if (!concerns_inbox(*context_.config, packet.filters))
    return;
  follow_filters(*from->session);
  from->follow_inbox();
}

void mqtt_broker::on_disconnect(const connection_ptr& from, const mqtt::disconnect& packet) {
  if (const auto expiry_s = packet.props.find_number(mqtt::property_id::session_expiry_interval)) {
    if (!from->session->is_persistent() && *expiry_s != 0)
      return from->end(mqtt::reason_code::protocol_error, "CONNECT has not asked for a session expiry");
    sessions_.set_expiry(*from->session, std::min(*expiry_s, session_expiry_max_s));
  }
  if (packet.code == mqtt::reason_code::normal_disconnection)
    wills_.cancel(*from->session);
  from->end(mqtt::reason_code::normal_disconnection,
            "the client has sent DISCONNECT with " + std::string{mqtt::name(packet.code)});
}

} // namespace signet::gateway
