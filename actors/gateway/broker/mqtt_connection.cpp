#include "actors/gateway/broker/mqtt_connection.hpp"

#include "actors/gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/codec.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// A reason may quote a node, and a packet can only hold clean text.
mqtt::properties reason_properties(const std::string& reason) {
  return mqtt::is_text(reason) && !reason.empty() ? mqtt::properties{}.add(mqtt::property_id::reason_string, reason)
                                                  : mqtt::properties{};
}

local_message_ptr publish_for(const account_config& account, const received& what, std::string topic) {
  const auto& message = what.message;
  const bool is_described = message.file || !message.unreadable.empty();
  const auto& content_type = is_described ? "application/json" : message.content_type;
  local_message out{{}, message.unreadable.empty() ? what.expires : wall_ms{}};
  auto& packet = out.packet;
  packet.topic = std::move(topic);
  packet.quality = mqtt::qos::at_least_once;
  packet.payload = is_described ? to_bytes(as_bytes(message_json(account, what))) : to_bytes(as_bytes(message.body));
  if (!content_type.empty() && mqtt::is_text(content_type))
    packet.props.add(mqtt::property_id::content_type, content_type);
  packet.props.add_user("signet-id", id_text(what.id));
  if (!message.reply_to.empty())
    packet.props.add_user("signet-reply-to", message.reply_to);
  if (message.from_removed_device)
    packet.props.add_user("signet-from-removed-device", "true");
  return std::make_shared<const local_message>(std::move(out));
}

} // namespace

mqtt::reason_code reason_code_for(ec code) {
  switch (code) {
    case ec::not_authorized:
    case ec::banned:
    case ec::not_invited: return mqtt::reason_code::not_authorized;
    case ec::malformed:
    case ec::unknown_identity: return mqtt::reason_code::topic_name_invalid;
    case ec::quota:
    case ec::disk_full:
    case ec::overloaded: return mqtt::reason_code::quota_exceeded;
    case ec::configuration: return mqtt::reason_code::payload_format_invalid;
    default: return mqtt::reason_code::implementation_specific_error;
  }
}

mqtt_connection::mqtt_connection(account_context& context, inbox_window& inbox, peer_ptr to, const mqtt::connect& hello,
                                 session_ptr of)
    : peer{std::move(to)}, session{std::move(of)}, version{hello.version}, context_{context}, inbox_{inbox},
      wants_reasons_{hello.props.find_number(mqtt::property_id::request_problem_information) != 0U}, output_{
                                                                                                         *peer->link,
                                                                                                         hello} {}

void mqtt_connection::send(mqtt::packet packet) {
  is_accepted_ = is_accepted_ || std::holds_alternative<mqtt::connack>(packet);
  if (!wants_reasons_)
    mqtt::withhold_problem_information(packet);
  // What the client has sent before is still handled. The connection's actor reports the end.
  if (!has_failed_ && !peer->link->offer(packet))
    peer->close();
}

void mqtt_connection::fail(mqtt::reason_code code, const std::string& reason) {
  if (version == mqtt::protocol_version::v5 && is_accepted_)
    send(mqtt::disconnect{code, reason_properties(reason)});
  peer->close();
  if (!std::exchange(has_failed_, true) && on_failure)
    on_failure();
}

std::uint64_t mqtt_connection::expect_answer(const mqtt::publish& packet) {
  answers_.push_back({packet.id, packet.quality});
  return first_ticket_ + answers_.size() - 1;
}

void mqtt_connection::note_submission(std::uint64_t ticket, std::uint64_t submission) {
  if (ticket >= first_ticket_)
    answers_.at(ticket - first_ticket_).submission = submission;
}

void mqtt_connection::answer(std::uint64_t ticket, const status& outcome) {
  auto& answered = answers_.at(ticket - first_ticket_);
  answered.outcome = outcome;
  is_doomed_ = is_doomed_ ||
               (!outcome && (version != mqtt::protocol_version::v5 || answered.quality == mqtt::qos::at_most_once));
  while (!answers_.empty() && answers_.front().outcome) {
    const auto first = std::move(answers_.front());
    answers_.pop_front();
    ++first_ticket_;
    send_answer(first);
  }
}

void mqtt_connection::send_answer(const expected_answer& what) {
  const auto& outcome = *what.outcome;
  const auto code = outcome ? mqtt::reason_code::success : reason_code_for(outcome.error().code);
  const auto reason = outcome ? std::string{} : reason_of(outcome.error());
  if (!outcome && (version != mqtt::protocol_version::v5 || what.quality == mqtt::qos::at_most_once))
    fail(code, reason);
  else if (what.quality == mqtt::qos::at_least_once)
    send(mqtt::puback{what.id, code, reason_properties(reason)});
  else if (what.quality == mqtt::qos::exactly_once)
    send(mqtt::pubrec{what.id, code, reason_properties(reason)});
}

std::set<std::uint64_t> mqtt_connection::unanswered_submissions(std::uint64_t from_ticket) const {
  std::set<std::uint64_t> out;
  for (auto ticket = first_ticket_; const auto& each : answers_)
    if (ticket++ >= from_ticket && !each.outcome && each.submission != 0)
      out.insert(each.submission);
  return out;
}

void mqtt_connection::deliver(const local_message_ptr& message, bool is_own,
                              const std::optional<message_id>& from_inbox) {
  std::optional<delivery> out;
  for (const auto& each : session->subscriptions) {
    if ((is_own && each.no_local) || !mqtt::matches(each.filter, message->packet.topic))
      continue;
    if (!out)
      out = delivery{message, mqtt::qos::at_most_once, false, from_inbox};
    out->quality = std::max(out->quality, std::min(each.quality_max, message->packet.quality));
    out->retain = out->retain || (each.retain_as_published && message->packet.retain);
  }
  if (out)
    queue(std::move(*out));
}

void mqtt_connection::deliver_retained(const local_message_ptr& message, mqtt::qos quality_max) {
  queue({message, std::min(quality_max, message->packet.quality), true});
}

void mqtt_connection::queue(delivery what) {
  if (has_failed_)
    return;
  if (output_.push(std::move(what)))
    return flush();
  log_warning("slow_subscriber", context_.subject(), log_field("client", session->client_id));
  fail(mqtt::reason_code::quota_exceeded, "more than 64 MiB are waiting for this client; it must read faster");
}

void mqtt_connection::take_puback(const mqtt::puback& packet) {
  if (const auto id = output_.take_puback(packet.id); id && !mqtt::is_refusal(packet.code))
    inbox_.acknowledge(*id);
  flush();
}

void mqtt_connection::flush() {
  const auto on_written = [this](const delivery& what) {
    if (what.from_inbox && context_.config->settings.at_most_once)
      inbox_.acknowledge(*what.from_inbox);
    else if (what.from_inbox)
      log_warning(
          "delivered_with_qos_0", context_.subject(),
          log_field("next",
                    "the message stays in the inbox; subscribe with QoS 1, or give the account --at-most-once"));
  };
  const auto on_too_large = [this](const delivery& what, std::size_t bytes_max) {
    ++context_.shared.counts.deliveries_too_large;
    log_warning("delivery_too_large", context_.subject(),
                log_field("topic", what.message->packet.topic) + " packet_bytes_max=" + std::to_string(bytes_max) +
                    (what.from_inbox ? log_field("next", "the message stays in the inbox; read it over HTTP") : ""));
  };
  if (has_failed_ || output_.flush(context_.config->settings.max_delivery_bytes, {on_written, on_too_large}) ||
      std::exchange(is_flush_scheduled_, true))
    return;
  context_.post(
      [weak = weak_from_this()] {
        if (const auto self = weak.lock()) {
          self->is_flush_scheduled_ = false;
          self->flush();
        }
      },
      std::chrono::milliseconds{20});
}

std::string mqtt_connection::topic_of(const received& message) const {
  return message.message.unreadable.empty()
             ? topic_for(*context_.config, message.author, message.from, message.message.type)
             : std::string{unreadable_topic};
}

bool mqtt_connection::is_subscribed_to(std::string_view topic) const {
  return std::ranges::any_of(session->subscriptions,
                             [&](const auto& each) { return mqtt::matches(each.filter, topic); });
}

bool mqtt_connection::matches(const received& message) const {
  return !message.message.unreadable.empty() || is_subscribed_to(topic_of(message));
}

void mqtt_connection::take(std::vector<received_ptr> messages) {
  for (const auto& each : messages) {
    auto topic = topic_of(*each);
    if (is_subscribed_to(topic)) {
      deliver(publish_for(*context_.config, *each, std::move(topic)), false, each->id);
      continue;
    }
    ++context_.shared.counts.messages_unreadable;
    log_warning("message_unreadable", context_.subject(),
                " message=" + id_text(each->id) + log_field("reason", each->message.unreadable));
    // Firmware would never acknowledge it. A message that cannot be decrypted stays, since its key may be restored.
    if (each->message.unreadable == "gone" || each->message.unreadable == client_core::sent_after_removal)
      inbox_.acknowledge(each->id);
  }
}

} // namespace signet::gateway
