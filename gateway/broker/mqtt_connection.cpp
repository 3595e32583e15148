#include "gateway/broker/mqtt_connection.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "gateway/broker/inbox_publish.hpp"
#include "messages/mqtt/codec.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

struct delivery_window {
  std::size_t deliveries, size_bytes;
};

/// Deliveries wait for a commit, so a busy subscriber needs many in flight. The window is small for those that another
/// client could take, or that the cluster may delete.
delivery_window window_for(const delivery* next) {
  const bool is_revocable = next == nullptr || next->from_inbox || !next->local_share.empty();
  return is_revocable ? delivery_window{128, 256 << 10} : delivery_window{1'024, 1 << 20};
}

} // namespace

mqtt_connection::mqtt_connection(account_context& context, inbox_window& inbox, session_table& sessions, peer_ptr to,
                                 const mqtt::connect& hello, session_ptr of)
    : peer{std::move(to)}, session{std::move(of)}, version{hello.version}, is_bridge{hello.is_bridge},
      output{context, *peer}, answers{version}, context_{context}, inbox_{inbox}, sessions_{sessions},
      wants_reasons_{hello.props.find_number(mqtt::property_id::request_problem_information) != 0U},
      written_max_{hello.props.find_number(mqtt::property_id::receive_maximum).value_or(UINT16_MAX)},
      packet_bytes_max_{hello.props.find_number(mqtt::property_id::maximum_packet_size).value_or(UINT32_MAX)} {}

void mqtt_connection::send(mqtt::packet packet) {
  if (has_ended_)
    return;
  if (!wants_reasons_)
    mqtt::withhold_problem_information(packet);
  output.add(std::move(packet));
  sessions_.note_activity(*session);
}

void mqtt_connection::end(mqtt::reason_code code, const std::string& reason) {
  using enum mqtt::reason_code;
  if (has_ended_)
    return;
  const std::string_view name = code == normal_disconnection ? "disconnected"
                                : code == unspecified_error  ? "connection_lost"
                                                             : mqtt::name(code);
  peer->log_end(name, reason, code == normal_disconnection || code == server_shutting_down);
  if (version == mqtt::protocol_version::v5 && code != normal_disconnection)
    send(mqtt::disconnect{code, reason_properties(reason)});
  has_ended_ = true;
  output.add_close();
  sessions_.note_activity(*session);
}

void mqtt_connection::answer(std::uint64_t ticket, const status& outcome) {
  answers.decide(ticket, outcome);
  while (auto next = answers.take_next())
    send(std::move(*next));
  if (const auto& refusal = answers.closing_refusal(); refusal && answers.is_empty())
    end(reason_code_for(refusal->code), reason_of(*refusal));
}

/// MQTT 3.1.1 has no Receive Maximum. A mosquitto 2.0.11 bridge confirms QoS 2 messages beyond its limit, which is 20
/// by default, and then does not pass them on.
bool mqtt_connection::has_quota() const {
  constexpr std::size_t assumed_receive_maximum = 10;
  const auto* const next = session->queue.next();
  const bool is_limited =
      version != mqtt::protocol_version::v5 && next != nullptr && next->quality == mqtt::qos::exactly_once;
  return session->queue.has_quota(is_limited ? assumed_receive_maximum
                                             : std::min(written_max_, window_for(next).deliveries));
}

bool mqtt_connection::is_congested() const {
  return output.size_bytes() > window_for(session->queue.next()).size_bytes;
}

bool mqtt_connection::write_deliveries() {
  auto& queue = session->queue;
  if (queue.awaits_inbox() && !std::exchange(seeks_end_, true))
    inbox_.find_end(this);
  for (;; write_next()) {
    for (const auto each : queue.take_releases())
      output.add(mqtt::pubrel{each, {}, {}});
    if (is_congested())
      return false;
    const auto* const next = queue.next();
    if (next == nullptr || (next->quality != mqtt::qos::at_most_once && !has_quota()))
      return true;
  }
}

void mqtt_connection::write_next() {
  const auto& settings = context_.config->settings;
  auto& queue = session->queue;
  const auto& next = *queue.next();
  const auto origin = next.from_inbox;
  // MQTT does not let a publish expire once its delivery has begun, but the cluster's TTL still applies.
  const auto now = context_.wall();
  if ((next.message->has_expired(now) && (next.id == 0 || origin)) || next.is_withdrawn(*context_.config, now))
    return queue.skip_next();
  auto packet = next.to_packet(version, now);
  packet.id = packet.quality == mqtt::qos::at_most_once ? 0 : 1; // for its size
  const auto bytes_max = std::min<std::size_t>(
      packet_bytes_max_, settings.max_delivery_bytes == 0 ? UINT32_MAX : settings.max_delivery_bytes);
  if (!mqtt::encode_publish_head(packet, packet.payload.size(), mqtt::role::server, version, bytes_max)) {
    ++context_.shared.counts.deliveries_too_large;
    log_warning("delivery_too_large", context_.subject(),
                log_field("topic", packet.topic) + " packet_bytes_max=" + std::to_string(bytes_max) +
                    (origin ? log_field("next", "the message stays in the inbox; read it over HTTP") : ""));
    if (origin)
      inbox_.decline(reader_of(*origin), origin->id);
    return queue.skip_next();
  }
  packet.id = queue.take_next();
  // With QoS 0 it is delivered at most once, so it leaves only when its acknowledgement is durable.
  if (packet.id == 0 && origin && !origin->is_notice)
    inbox_.acknowledge_with_commit(reader_of(*origin), origin->id, false);
  output.add(std::move(packet));
}

void mqtt_connection::take_answer(mqtt::packet_type type, mqtt::packet_id id, mqtt::reason_code code) {
  using enum mqtt::packet_type;
  auto& queue = session->queue;
  const auto* const answered = queue.find(id);
  const bool is_refusal = mqtt::is_refusal(code);
  if (answered == nullptr) {
    if (type == pubrec && !is_refusal)
      send(mqtt::pubrel{id,
                        version == mqtt::protocol_version::v5 ? mqtt::reason_code::packet_identifier_not_found
                                                              : mqtt::reason_code::success,
                        {}});
    return;
  }
  if ((type == puback) != (answered->quality == mqtt::qos::at_least_once) ||
      (type == pubcomp && !answered->is_released))
    return end(mqtt::reason_code::protocol_error,
               std::string{name(type)} + " does not fit the QoS or the state of its delivery");
  if (const auto& origin = answered->from_inbox; origin && !origin->is_notice && !is_refusal) {
    const bool may_be_unread = !queue.is_written(id) || inbox_.may_have_forgotten(origin->id, inbox_generation_);
    if (session->is_persistent() || may_be_unread)
      inbox_.acknowledge_with_commit(reader_of(*origin), origin->id, may_be_unread);
    else
      inbox_.acknowledge(reader_of(*origin), origin->id);
  }
  if (const auto& origin = answered->from_inbox; origin && is_refusal) {
    inbox_.decline(reader_of(*origin), origin->id);
    log_warning("delivery_refused", context_.subject(),
                " message=" + id_text(origin->id) +
                    log_field("next", "it stays in the inbox; read or delete it over HTTP"));
  }
  type == pubrec && !is_refusal ? queue.release(id) : queue.complete(id);
  sessions_.note_activity(*session);
}

bool mqtt_connection::has_room(std::size_t incomplete_max) const {
  return !has_ended_ && session->queue.next() == nullptr && session->queue.has_quota(incomplete_max) && is_ready();
}

void mqtt_connection::follow_inbox() {
  inbox_filters_.clear();
  for (const auto& each : session->subscriptions)
    if (!mqtt::is_shared(each.first) && may_match_inbox(*context_.config, each.first))
      inbox_filters_.emplace_back(each);
  if (inbox_filters_.empty())
    give_back();
  if (inbox_filters_.empty() || has_ended_) {
    inbox_.remove(this);
    seeks_end_ = false;
  }
  if (!has_ended_ && (!inbox_filters_.empty() || session->queue.awaits_inbox()))
    inbox_.add_from_start(shared_from_this());
}

/// A delivery that has begun is completed even without a subscription.
bool mqtt_connection::is_delivered(const received& message) const {
  const auto topic = topic_of(*context_.config, message);
  return std::ranges::any_of(inbox_filters_, [&](const auto& each) { return mqtt::matches(each.first, topic); }) ||
         session->queue.find(inbox_origin{message.id, {}, message.may_become_readable()}) != nullptr;
}

bool mqtt_connection::matches(const received& message) const {
  return !message.message.unreadable.empty() || is_delivered(message);
}

bool mqtt_connection::skips_deleted() const {
  return std::ranges::none_of(inbox_filters_,
                              [](const auto& each) { return mqtt::matches(each.first, unreadable_topic); });
}

void mqtt_connection::take(std::vector<received_ptr> messages) {
  for (const auto& each : messages) {
    if (!each->message.unreadable.empty() && !is_delivered(*each)) {
      skip_unreadable(context_, inbox_, reader_, *each);
      continue;
    }
    auto added = delivery_of(context_, *each);
    for (const auto& [filter, options] : inbox_filters_)
      if (mqtt::matches(filter, added.message->packet.topic))
        options.apply_to(added);
    session->queue.push(std::move(added));
  }
  sessions_.note_activity(*session);
}

std::vector<message_id> mqtt_connection::give_back() {
  sessions_.note_activity(*session);
  return session->queue.discard_inbox_messages();
}

void mqtt_connection::on_end(const status& how) {
  seeks_end_ = false;
  if (how)
    session->queue.abandon_awaited();
  if (how && inbox_filters_.empty() && !has_queued())
    inbox_.remove(this);
  sessions_.note_activity(*session);
}

} // namespace signet::gateway
