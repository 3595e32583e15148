// Connections and sessions. mqtt_packets.cpp handles the packets of a connection.
#include "actors/gateway/broker/mqtt_broker.hpp"

#include "actors/gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/codec.hpp"

namespace signet::gateway {
namespace {

using mqtt::property_id;

/// While the cluster is away, this much may wait for connections that have ended.
constexpr std::size_t backlog_bytes_max = 8 << 20;

local_message_ptr will_of(const mqtt::connect& hello) {
  if (!hello.will)
    return nullptr;
  mqtt::publish packet{false, hello.will->quality, hello.will->retain, hello.will->topic,
                       0,     hello.will->props,   hello.will->payload};
  packet.props.remove(property_id::will_delay_interval);
  return std::make_shared<const local_message>(local_message{std::move(packet)});
}

std::uint32_t requested_expiry_s(const mqtt::connect& hello) {
  if (hello.version == mqtt::protocol_version::v5)
    return hello.props.find_number(property_id::session_expiry_interval).value_or(0);
  return hello.clean_start ? 0 : session_expiry_max_s;
}

mqtt::properties server_properties(const mqtt::connect& hello, bool has_assigned_id) {
  constexpr std::uint32_t receive_maximum = 1'024;
  mqtt::properties out;
  if (hello.version != mqtt::protocol_version::v5)
    return out;
  out.add(property_id::receive_maximum, receive_maximum)
      .add(property_id::maximum_packet_size, std::uint32_t{packet_bytes_max})
      .add(property_id::topic_alias_maximum, std::uint32_t{topic_aliases_max})
      .add(property_id::subscription_identifiers_available, std::uint32_t{0})
      .add(property_id::shared_subscription_available, std::uint32_t{0});
  if (has_assigned_id)
    out.add(property_id::assigned_client_identifier, hello.client_id);
  if (requested_expiry_s(hello) > session_expiry_max_s)
    out.add(property_id::session_expiry_interval, session_expiry_max_s);
  return out;
}

} // namespace

mqtt_broker::mqtt_broker(account_context& context, send_queue& outbox, inbox_window& inbox)
    : context_{context}, outbox_{outbox}, inbox_{inbox}, retained_{context}, sessions_{context},
      publisher_{context, outbox, retained_, subscribers_}, wills_{context, publisher_, sessions_} {}

mqtt_broker::~mqtt_broker() { disconnect_all(mqtt::reason_code::server_shutting_down, {}); }

void mqtt_broker::connect(const peer_ptr& peer, mqtt::connect hello) {
  const bool has_assigned_id = hello.client_id.empty();
  if (has_assigned_id)
    hello.client_id = "auto-" + random_id<token_nonce>(system_random()).hex();
  const auto will = will_of(hello);
  const auto will_checked = will ? publisher_.translate(*will).map([](const auto&) {}) : status{};
  if (!will_checked)
    log_warning("will_refused", context_.subject(),
                log_field("topic", will->packet.topic) + log_field("reason", reason_of(will_checked.error())));
  bool is_present = false;
  const auto session = will_checked.and_then([&] { return open_session(hello, is_present); });
  if (!session)
    return peer->refuse(hello.version, reason_code_for(session.error().code), reason_of(session.error()));

  const auto connection = std::make_shared<mqtt_connection>(context_, inbox_, peer, hello, *session);
  connection->will = will;
  connection->will_delay_s = will ? hello.will->props.find_number(property_id::will_delay_interval).value_or(0) : 0;
  connection->on_failure = [this, failed = connection.get()] { failed_.push_back(failed->shared_from_this()); };
  connections_[peer.get()] = connection;
  (*session)->connection = connection.get();
  if (const auto bytes_max = hello.props.find_number(property_id::maximum_packet_size))
    peer->link->limit_output(*bytes_max);
  const mqtt::connack answer{is_present, mqtt::reason_code::success, server_properties(hello, has_assigned_id)};
  sessions_.save(**session, [this, connection, answer] { accept(connection, answer); });
}

result<session_ptr> mqtt_broker::open_session(const mqtt::connect& hello, bool& is_present) {
  if (const auto earlier = sessions_.find(hello.client_id); earlier && earlier->connection) {
    earlier->connection->fail(mqtt::reason_code::session_taken_over, "another connection uses this client id");
    advance();
  }
  auto session = sessions_.find(hello.client_id);
  if (session && (hello.clean_start || system_clock().wall() >= session->ends))
    end_session(std::exchange(session, nullptr));
  is_present = session != nullptr;
  if (!session)
    session = sessions_.create(hello.client_id);
  if (!session) {
    log_warning("too_many_sessions", context_.subject());
    return fail(ec::quota, "an account may have 100,000 sessions; reuse client ids, or connect with a clean session");
  }
  wills_.cancel(*session);
  session->expiry_s = std::min(requested_expiry_s(hello), session_expiry_max_s);
  return session;
}

void mqtt_broker::accept(const connection_ptr& connection, mqtt::connack answer) {
  if (connection->has_failed())
    return;
  connection->peer->link->allow(link_state::attached, packet_bytes_max);
  connection->send(std::move(answer));
  subscribers_.add(connection.get(), connection->session->subscriptions);
  follow_inbox(connection);
}

void mqtt_broker::follow_inbox(const connection_ptr& connection) {
  const auto may_match = [&](const mqtt::subscription& each) { return may_match_inbox(*context_.config, each.filter); };
  if (!connection->has_failed() && std::ranges::any_of(connection->session->subscriptions, may_match))
    inbox_.add_from_start(connection);
  else
    inbox_.remove(connection.get());
}

void mqtt_broker::follow_settings() {
  for (const auto& [peer, connection] : connections_)
    if (connection->is_accepted())
      follow_inbox(connection);
}

void mqtt_broker::disconnect(const peer_ptr& peer, mqtt::reason_code code, const std::string& reason) {
  if (const auto found = connections_.find(peer.get()); found != connections_.end())
    found->second->fail(code, reason);
  peer->close();
}

void mqtt_broker::disconnect_all(mqtt::reason_code code, const std::string& reason) {
  for (const auto& [peer, connection] : connections_)
    connection->fail(code, reason);
}

void mqtt_broker::advance() {
  while (!failed_.empty())
    for (const auto& each : std::exchange(failed_, {}))
      remove(each);
}

void mqtt_broker::remove(const connection_ptr& connection) {
  const auto& session = connection->session;
  connections_.erase(connection->peer.get());
  subscribers_.remove(connection.get(), session->subscriptions);
  inbox_.remove(connection.get());
  limit_backlog(connection);
  session->connection = nullptr;
  session->ends = wall_ms{value(system_clock().wall()) + std::uint64_t{session->expiry_s} * 1'000};
  if (connection->will && connection->is_accepted() && !context_.shared.is_stopping)
    wills_.add(session, connection->will, std::chrono::seconds{std::min(connection->will_delay_s, session->expiry_s)});
  session->expiry_s == 0 ? end_session(session) : sessions_.save(*session);
}

/// A client may disconnect without waiting for its answers, and what it has published is still sent. But clients that
/// keep reconnecting must not fill the memory while the cluster is away.
void mqtt_broker::limit_backlog(const connection_ptr& ended) {
  const auto unanswered = ended->unanswered_submissions();
  if (unanswered.empty())
    return;
  std::erase_if(backlog_, [](const peer_ptr& each) { return each->held_bytes == 0; });
  std::size_t backlog_bytes = 0;
  for (const auto& each : backlog_)
    backlog_bytes += each->held_bytes;
  backlog_.push_back(ended->peer);
  if (backlog_bytes > backlog_bytes_max && outbox_.is_stalled())
    outbox_.withdraw(unanswered,
                     {ec::overloaded, "the cluster is away, and 8 MiB of disconnected clients are waiting already"});
}

void mqtt_broker::end_session(const session_ptr& session) {
  wills_.publish_now(session);
  sessions_.erase(session);
}

void mqtt_broker::erase_expired() {
  for (const auto& each : sessions_.find_disconnected())
    if (system_clock().wall() >= each->ends)
      end_session(each);
    else
      wills_.publish_if_due(each);
  retained_.erase_expired();
}

} // namespace signet::gateway
