#include "actors/gateway/broker/publisher.hpp"

#include "actors/gateway/accounts/credentials.hpp"
#include "actors/gateway/accounts/topic_rules.hpp"

namespace signet::gateway {

local_message_ptr make_local_message(mqtt::publish packet) {
  const auto lifetime_s = packet.props.find_number(mqtt::property_id::message_expiry_interval).value_or(0);
  const wall_ms expires{lifetime_s == 0 ? 0 : value(system_clock().wall()) + std::uint64_t{lifetime_s} * 1'000};
  return std::make_shared<const local_message>(local_message{std::move(packet), expires});
}

result<std::optional<submission>> publisher::translate(const local_message& message) const {
  const auto& packet = message.packet;
  auto route = route_publish(*context_.config, packet.topic);
  if (!route || route->is_ignored)
    return route.map([](const topic_route&) { return std::optional<submission>{}; });
  const auto to = context_.shared.names.find_recipient(*context_.config, route->recipient);
  if (!to)
    return tl::make_unexpected(to.error());
  const auto answered = packet.props.find_user("signet-reply-to");
  const auto reply_to = answered ? link::parse(*answered) : link{};
  if (!reply_to)
    return fail(ec::configuration,
                "the user property signet-reply-to must be the id of a message (64 hexadecimal digits)");
  submission out{*to,
                 {std::move(route->type),
                  std::string{packet.props.find_text(mqtt::property_id::content_type).value_or("")},
                  std::string{as_text(packet.payload)},
                  *reply_to,
                  packet.props.find_number(mqtt::property_id::message_expiry_interval).value_or(0),
                  {}}};
  return complete_message(out.message).map([&] { return std::optional{std::move(out)}; });
}

std::uint64_t publisher::publish(const local_message_ptr& message, const session_ptr& from, callback then,
                                 std::optional<deduplication_key> key) {
  const auto& packet = message->packet;
  auto translated =
      (packet.retain ? retained_.check_capacity(*message) : status{}).and_then([&] { return translate(*message); });
  if (!translated) {
    report_refusal(*message, translated.error());
    then(tl::make_unexpected(translated.error()));
    return 0;
  }
  const bool is_exactly_once = packet.quality == mqtt::qos::exactly_once && packet.id != 0;
  if (!*translated) {
    ++context_.shared.counts.messages_ignored;
    finish(message, *from, is_exactly_once && !from->unreleased.insert(packet.id).second, std::move(then));
    return 0;
  }
  if (is_exactly_once) {
    from->has_packet_keys = true;
    key = packet_key(from->token, packet.id,
                     keyed_hash(*context_.config, "publish", {packet.topic, as_text(packet.payload)}));
  }
  return outbox_.submit(std::move(**translated), key,
                        [this, message, from, then = std::move(then)](const send_outcome& sent) {
                          if (!sent.refusal)
                            return finish(message, *from, sent.is_repeat, then);
                          report_refusal(*message, *sent.refusal);
                          then(tl::make_unexpected(*sent.refusal));
                        });
}

void publisher::finish(const local_message_ptr& message, const mqtt_session& from, bool is_repeat, callback then) {
  if (!is_repeat)
    for (auto* each : subscribers_.candidates(message->packet.topic))
      each->deliver(message, each->session.get() == &from);
  // Also for a repeat, because a crash may have come between sending and retaining.
  message->packet.retain ? retained_.put(message, [then = std::move(then)] { then({}); }) : then({});
}

void publisher::release(mqtt_session& session, mqtt::packet_id id, task then) {
  session.unreleased.erase(id);
  if (!session.has_packet_keys)
    return then();
  context_.write_durably([account = context_.config->id, token = session.token,
                          id](storage::write_txn& txn) { erase_packet_keys(txn, account, token, id); },
                         std::move(then));
}

void publisher::report_refusal(const local_message& message, const error& why) const {
  ++context_.shared.counts.messages_refused;
  log_warning("publish_refused", context_.subject() + " code=" + std::string{name(why.code)},
              log_field("topic", message.packet.topic) + log_field("reason", reason_of(why)));
}

} // namespace signet::gateway
