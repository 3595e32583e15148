#include "gateway/broker/publisher.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/accounts/topic_rules.hpp"
#include "gateway/broker/mqtt_connection.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/mqtt/topics.hpp"

namespace signet::gateway {
namespace {

/// It prefers a session that can take the message now, and then any that is connected.
mqtt_session* choose_member(subscriber_index::subscribers& of) {
  if (auto* ready = of.choose([](const mqtt_session& each) { return each.connection && each.connection->is_ready(); }))
    return ready;
  if (auto* connected = of.choose([](const mqtt_session& each) { return each.connection != nullptr; }))
    return connected;
  return of.choose([](const mqtt_session&) { return true; });
}

/// Nobody waits for its answer, so the actor treats it as the event of a hook.
result<std::optional<submission>> request_to_actor(const permalink& bot, topic_route route,
                                                   const mqtt::publish& packet) {
  const actor_request request{
      {.actor = std::move(route.actor),
       .type = std::move(route.type),
       .headers = {{"topic", packet.topic}, {std::string{hook_header}, std::string{hook_of_route}}}},
      std::string{as_text(packet.payload)}};
  return check_actor_request(request).transform([&] {
    auto out = submission_of(bot, request);
    out.routed_kind = request.actor.substr(0, request.actor.find('/'));
    out.routed_type = request.type;
    out.message.ttl_s = packet.props.find_number(mqtt::property_id::message_expiry_interval).value_or(0);
    return std::optional{std::move(out)};
  });
}

} // namespace

local_message_ptr make_local_message(mqtt::publish packet, wall_ms now) {
  // With an interval of 0, it has just enough time to reach the subscribers that are ready.
  constexpr std::uint64_t lifetime_ms_min = 500;
  const auto lifetime_s = packet.props.find_number(mqtt::property_id::message_expiry_interval);
  const wall_ms expires{lifetime_s ? value(now) + std::max(std::uint64_t{*lifetime_s} * 1'000, lifetime_ms_min) : 0};
  return std::make_shared<const local_message>(local_message{std::move(packet), expires});
}

result<std::optional<submission>> publisher::translate(const local_message& message) const {
  const auto& packet = message.packet;
  auto route = route_publish(*context_.config, packet.topic);
  if (!route || route->is_ignored)
    return route.transform([](const topic_route&) { return std::optional<submission>{}; });
  const auto to = context_.shared.names.find_recipient(*context_.config, route->recipient);
  if (!to)
    return std::unexpected(to.error());
  if (!route->actor.empty())
    return request_to_actor(*to, std::move(*route), packet);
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
  return complete_message(out.message).transform([&] { return std::optional{std::move(out)}; });
}

std::uint64_t publisher::publish(const local_message_ptr& message, const session_ptr& from, callback then,
                                 std::optional<deduplication_key> key, std::shared_ptr<void> credit) {
  const auto& packet = message->packet;
  accepted_publish what{.message = message, .from = from, .credit = std::move(credit)};
  if (packet.quality == mqtt::qos::exactly_once && packet.id != 0) {
    what.fingerprint = keyed_hash(*context_.config, "publish", {packet.topic, as_text(packet.payload)});
    key = packet_key(from->token, packet.id, *what.fingerprint);
  }
  auto translated = translate(*message);
  if (translated && *translated)
    what.recipient = (*translated)->to;
  const auto checked = translated.and_then([&](const auto&) { return check_space(*message); });
  const bool is_finished = has_finished(what);
  if (what.fingerprint && !what.recipient.is_zero())
    from->has_packet_keys = true;
  send_queue::callback on_outcome = [this, what = std::move(what), then = std::move(then)](const send_outcome& sent) {
    sent.refusal ? report_refusal(*what.message, *sent.refusal) : finish(what);
    then(sent.refusal ? std::unexpected(*sent.refusal) : status{});
  };
  if (checked && *translated)
    return outbox_.submit(std::move(**translated), key, std::move(on_outcome));
  // A repeat shares the first outcome, even if it would be refused now.
  if (const auto known = !checked && key ? outbox_.repeat(*key, on_outcome) : std::nullopt)
    return *known;
  context_.shared.counts.messages_ignored += checked && !shares_topic(*context_.config, packet.topic) ? 1 : 0;
  on_outcome({0, checked || is_finished ? std::nullopt : std::optional{checked.error()}});
  return 0;
}

void publisher::publish_again(const local_message_ptr& message, const deduplication_key& key, callback then) {
  auto translated = translate(*message);
  const accepted_publish what{message, nullptr, translated && *translated ? (*translated)->to : permalink{}};
  const auto on_outcome = [this, what, then = std::move(then)](const send_outcome& sent) {
    if (!sent.refusal)
      finish(what);
    then(sent.refusal ? std::unexpected(*sent.refusal) : status{});
  };
  if (translated && *translated)
    outbox_.submit(std::move(**translated), key, on_outcome);
  else if (!outbox_.repeat(key, on_outcome))
    on_outcome({0, translated ? std::nullopt : std::optional{translated.error()}});
}

bool publisher::has_finished(const accepted_publish& what) {
  const auto id = what.message->packet.id;
  return what.fingerprint && what.from->unreleased.contains(id) && what.from->unreleased.at(id) == what.fingerprint;
}

status publisher::check_space(const local_message& message) const {
  auto space = context_.shared.disk.check_space();
  bool is_queued = !space && shares_topic(*context_.config, message.packet.topic) && !message.packet.payload.empty() &&
                   context_.shared.topics.needs_row(message);
  if (!space && message.packet.quality != mqtt::qos::at_most_once)
    sessions_.subscribers().for_each_match(message.packet.topic, [&](const std::string&, const auto& found) {
      is_queued = is_queued ||
                  std::ranges::any_of(found.by_token, [](const auto& each) { return each.second->is_persistent(); });
    });
  if (is_queued)
    return space;
  return message.packet.retain ? retained_.check_capacity(message) : status{};
}

/// A crash may come between sending and this, so it has a record of its own for repeats.
void publisher::finish(const accepted_publish& what) {
  const auto& packet = what.message->packet;
  if (has_finished(what))
    return;
  const bool has_subscribers = distribute(what);
  if (packet.retain)
    retained_.put(what.message);
  const bool is_shared = shares_topic(*context_.config, packet.topic);
  if (is_shared)
    context_.share({what.message, what.credit});
  if (what.fingerprint)
    sessions_.note_unreleased(*what.from, packet.id, *what.fingerprint, has_subscribers || packet.retain || is_shared);
}

bool publisher::distribute(const accepted_publish& what) {
  // By session and shared filter.
  std::map<std::pair<mqtt_session*, std::string_view>, delivery> deliveries;
  const auto add = [&](mqtt_session* to, const std::string& filter, std::string_view shared_filter) {
    const auto& options = to->subscriptions.at(filter);
    if (!options.no_local || to != what.from.get())
      options.apply_to(deliveries.try_emplace({to, shared_filter}, delivery{what.message}).first->second);
  };
  sessions_.subscribers().for_each_match(what.message->packet.topic, [&](const std::string& filter, auto& found) {
    if (mqtt::is_shared(filter))
      return add(choose_member(found), filter, filter);
    for (const auto& [token, session] : found.by_token)
      add(session, filter, {});
  });
  for (auto& [to, each] : deliveries) {
    each.recipient = what.recipient;
    each.local_share = to.second;
    enqueue(*to.first, std::move(each));
  }
  return !deliveries.empty();
}

void publisher::enqueue(mqtt_session& to, delivery what) {
  if (to.connection == nullptr && what.quality == mqtt::qos::at_most_once)
    return;
  to.queue.push(std::move(what));
  sessions_.note_activity(to);
}

void publisher::reassign(const delivery& what, subscriber_index::subscribers& among) {
  auto& to = *choose_member(among);
  delivery again{.message = what.message, .recipient = what.recipient, .local_share = what.local_share};
  to.subscriptions.at(what.local_share).apply_to(again);
  enqueue(to, std::move(again));
}

void publisher::reassign_shared(mqtt_session& ended) {
  for (const auto& each : ended.queue.take_local_shares())
    if (auto* const members = sessions_.subscribers().find(each.local_share))
      reassign(each, *members);
}

void publisher::gather_shared(const std::string& filter) {
  auto* const members = mqtt::is_shared(filter) ? sessions_.subscribers().find(filter) : nullptr;
  if (members == nullptr)
    return;
  std::optional<std::size_t> held_bytes; // by the fullest member that is connected
  for (const auto* const each : members->by_token | std::views::values)
    if (each->connection != nullptr)
      held_bytes = std::max(held_bytes.value_or(0), each->queue.size_bytes());
  constexpr std::size_t held_bytes_max = session_bytes_max / 2;
  for (auto* const absent : members->by_token | std::views::values) {
    if (!held_bytes || *held_bytes >= held_bytes_max || absent->connection != nullptr)
      continue;
    for (const auto& each : absent->queue.take_share(filter, held_bytes_max - *held_bytes)) {
      *held_bytes += each.message->size_bytes();
      reassign(each, *members);
    }
  }
}

refused_publish publisher::describe_refusal(const local_message_ptr& message, const std::string& client_id,
                                            const error& why) const {
  const auto recipient = route_publish(*context_.config, message->packet.topic).and_then([&](const topic_route& route) {
    return context_.shared.names.find_recipient(*context_.config, route.recipient);
  });
  return {recipient.value_or(permalink{}), context_.wall(), client_id, reason_of(why), message};
}

void publisher::report_refusal(const local_message& message, const error& why) const {
  ++context_.shared.counts.messages_refused;
  device_.note_refusal("publish on " + message.packet.topic + ": " + reason_of(why));
  log_warning("publish_refused", context_.subject() + " code=" + std::string{name(why.code)},
              log_field("topic", message.packet.topic) + log_field("reason", reason_of(why)));
}

} // namespace signet::gateway
