// Connections and sessions. mqtt_packets.cpp handles the packets of a connection.
#include "gateway/broker/mqtt_broker.hpp"

#include "gateway/accounts/topic_rules.hpp"
#include "messages/mqtt/codec.hpp"
#include "messages/mqtt/topics.hpp"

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
      .add(property_id::topic_alias_maximum, std::uint32_t{topic_aliases_max});
  if (has_assigned_id)
    out.add(property_id::assigned_client_identifier, hello.client_id);
  if (requested_expiry_s(hello) > session_expiry_max_s)
    out.add(property_id::session_expiry_interval, session_expiry_max_s);
  return out;
}

} // namespace

mqtt_broker::mqtt_broker(account_context& context, send_queue& outbox, inbox_window& inbox, device_state& device)
    : context_{context}, outbox_{outbox}, inbox_{inbox}, device_{device}, retained_{context}, sessions_{context},
      refusals_{context}, publisher_{context, outbox, retained_, sessions_, device},
      wills_{context, publisher_, refusals_, sessions_}, descriptors_{context.shared.counts.descriptors_reserved} {
  for (const auto& each : sessions_.list())
    follow_filters(*each);
  from_bots_->configure();
}

mqtt_broker::~mqtt_broker() {
  constexpr auto code = mqtt::reason_code::server_shutting_down;
  for (const auto& [peer, connection] : connections_) {
    const bool is_stopping = context_.shared.is_stopping;
    connection->peer->log_end(mqtt::name(code),
                              is_stopping ? "the gateway is stopping" : "the account was removed, or is restarting",
                              is_stopping);
    if (connection->version == mqtt::protocol_version::v5 && !writing_.contains(connection))
      (void)connection->peer->link->offer(mqtt::disconnect{code, {}});
    connection->peer->close();
  }
  for (const auto& each : writing_)
    each->peer->close();
}

/// A client that was accepted without the means to reach the cluster would wait for ever.
bool mqtt_broker::has_descriptors() const {
  const auto needed = 1 + (connections_.empty() ? context_.shared.descriptors_of_account() : 0);
  return context_.shared.counts.descriptors_reserved + static_cast<std::int64_t>(needed) <=
         context_.shared.descriptors_max;
}

void mqtt_broker::connect(const peer_ptr& peer, mqtt::connect hello) {
  if (!has_descriptors())
    return peer->refuse(hello.version, mqtt::reason_code::server_busy,
                        "the gateway has too few file descriptors for another client; raise LimitNOFILE or ulimit -n");
  const bool has_assigned_id = hello.client_id.empty();
  if (has_assigned_id)
    hello.client_id = "auto-" + random_id<token_nonce>(context_.shared.random).hex();
  const auto will = will_of(hello);
  const auto will_checked = will ? publisher_.translate(*will).transform([](const auto&) {}) : status{};
  if (!will_checked)
    log_warning("will_refused", context_.subject(),
                log_field("topic", will->packet.topic) + log_field("reason", reason_of(will_checked.error())));
  bool is_present = false;
  const auto session = will_checked.and_then([&] { return open_session(hello, is_present); });
  if (!session) {
    device_.note_refusal((will_checked ? "connection: " : "will on " + will->packet.topic + ": ") +
                         reason_of(session.error()));
    return peer->refuse(hello.version, reason_code_for(session.error().code), reason_of(session.error()));
  }
  device_.note_connection(peer->link->source(), hello.client_id, peer->proof);

  const auto connection = std::make_shared<mqtt_connection>(context_, inbox_, sessions_, peer, hello, *session);
  connections_[peer.get()] = connection;
  descriptors_.set(connections_.size() + context_.shared.descriptors_of_account());
  (*session)->connection = connection.get();
  if (will)
    wills_.add(*session, will, hello.will->props.find_number(property_id::will_delay_interval).value_or(0));
  peer->link->allow(link_state::attached, packet_bytes_max);
  connection->send(mqtt::connack{is_present, mqtt::reason_code::success, server_properties(hello, has_assigned_id)});
  connection->follow_inbox();
  follow_shared(**session);
}

result<session_ptr> mqtt_broker::open_session(const mqtt::connect& hello, bool& is_present) {
  if (const auto earlier = sessions_.find(hello.client_id); earlier && earlier->connection) {
    earlier->connection->end(mqtt::reason_code::session_taken_over, "another connection uses this client id");
    remove(earlier->connection->shared_from_this());
  }
  auto session = sessions_.find(hello.client_id);
  if (session && context_.wall() >= session->ends)
    inbox_.readers().report_expiry(session->reader());
  if (session && (hello.clean_start || context_.wall() >= session->ends))
    end_session(std::exchange(session, nullptr));
  is_present = session != nullptr;
  const auto expiry_s = std::min(requested_expiry_s(hello), session_expiry_max_s);
  if (!session)
    session = sessions_.create(hello.client_id, expiry_s);
  if (!session) {
    log_warning("too_many_sessions", context_.subject());
    return fail(ec::quota, "an account may have 100,000 sessions; reuse client ids, or connect with a clean session");
  }
  wills_.cancel(*session);
  sessions_.set_expiry(*session, expiry_s);
  return session;
}

void mqtt_broker::follow_filters(const mqtt_session& session) {
  std::vector<std::string> filters;
  for (const auto& [filter, options] : session.subscriptions)
    if (!mqtt::is_shared(filter) && may_match_inbox(*context_.config, filter))
      filters.push_back(filter);
  if (session.is_persistent())
    inbox_.readers().follow(session.reader(), std::move(filters));
  else if (!filters.empty())
    inbox_.readers().follow_too(clean_reader, filters);
}

void mqtt_broker::follow_shared(const mqtt_session& session) {
  for (const auto& [filter, options] : session.subscriptions) {
    follow_shared(filter);
    publisher_.gather_shared(filter);
  }
}

/// A shared subscription reads the inbox while one of its sessions is connected.
void mqtt_broker::follow_shared(const std::string& filter) {
  const auto* const members = mqtt::is_shared(filter) ? sessions_.subscribers().find(filter) : nullptr;
  const auto is_connected = [](const auto& each) { return each.second->connection != nullptr; };
  if (members == nullptr || !may_match_inbox(*context_.config, unshared(filter)) ||
      std::ranges::none_of(members->by_token, is_connected)) {
    if (const auto ended = shared_readers_.extract(filter))
      inbox_.remove(ended.mapped().get());
  } else if (auto& reader = shared_readers_[filter]; !reader) {
    reader = std::make_shared<shared_reader>(context_, inbox_, sessions_, filter);
    inbox_.readers().follow(filter, {std::string{unshared(filter)}});
    inbox_.add_from_start(reader);
  }
}

void mqtt_broker::follow_settings() {
  for (const auto& [peer, connection] : connections_)
    if (!accepts(*context_.config, peer->proof))
      connection->end(mqtt::reason_code::not_authorized, reason_for_ending(peer->proof));
  refusals_.retry_now();
  topics_.follow_settings();
  from_bots_->configure();
  for (const auto& each : sessions_.list())
    follow_filters(*each);
  for (const auto& [peer, connection] : connections_) {
    connection->follow_inbox();
    follow_shared(*connection->session);
  }
  for (const auto& [filter, reader] : shared_readers_)
    inbox_.add_from_start(reader);
}

void mqtt_broker::disconnect(const peer_ptr& peer, mqtt::reason_code code, const std::string& reason) {
  if (const auto found = connections_.find(peer.get()); found != connections_.end())
    found->second->end(code, reason);
}

void mqtt_broker::advance() {
  do {
    while (sessions_.has_active())
      serve(sessions_.take_active());
    while (context_.is_due(next_expiry_))
      end_expired_sessions();
    if (sessions_.queued_bytes() > account_sessions_bytes_max)
      end_overflowed(std::ranges::max(sessions_.list(), {}, [](const session_ptr& each) {
        return each->is_persistent() ? each->queue.size_bytes() : 0;
      }));
    wills_.advance();
    send_refused_again();
    from_bots_->advance();
    for (const auto& [filter, reader] : shared_readers_)
      reader->dispatch();
  } while (sessions_.has_active());
}

void mqtt_broker::send_refused_again() {
  while (const auto due = refusals_.take_due()) {
    auto message = *due->message;
    message.packet.id = 0;
    // A retained message that has been published since is newer.
    message.packet.retain = message.packet.retain && retained_.find(message.packet.topic).empty();
    publisher_.publish_again(
        std::make_shared<const local_message>(std::move(message)), due->key,
        [this, number = due->number](const status& outcome) { refusals_.finish(number, outcome); });
  }
}

void mqtt_broker::serve(const session_ptr& session) {
  if (session->queue.size_bytes() > session_bytes_max)
    return end_overflowed(session);
  if (session->connection != nullptr) {
    const auto connection = session->connection->shared_from_this();
    if (connection->has_ended())
      return remove(connection);
    writing_.insert(connection);
    if (!connection->write_deliveries())
      congested_.insert(connection);
  }
  sessions_.save(*session);
}

void mqtt_broker::write_output() {
  std::erase_if(writing_, [](const connection_ptr& each) { return each->output.write(); });
  std::erase_if(congested_, [&](const connection_ptr& each) {
    const bool has_room = !each->is_congested();
    if (has_room)
      sessions_.note_activity(*each->session);
    return has_room;
  });
  // A socket does not say when it has room again.
  while (!congested_.empty() && context_.is_due(retry_congested_at_))
    retry_congested_at_ = context_.now() + std::chrono::milliseconds{20};
}

/// MQTT has no way to report single lost messages. A client does learn that its session is gone.
void mqtt_broker::end_overflowed(const session_ptr& session) {
  ++context_.shared.counts.sessions_overflowed;
  log_warning("slow_subscriber", context_.subject(),
              log_field("client", session->client_id) +
                  log_field("reason", "its session has ended, with the publishes that were queued for it"));
  session->queue.take_local_shares(); // they would overflow the next session too
  if (session->connection == nullptr)
    return end_session(session);
  sessions_.set_expiry(*session, 0);
  session->connection->end(mqtt::reason_code::quota_exceeded,
                           "too many messages are waiting for this client; it must read faster");
  remove(session->connection->shared_from_this());
}

void mqtt_broker::remove(const connection_ptr& connection) {
  const auto& session = connection->session;
  connections_.erase(connection->peer.get());
  descriptors_.set(connections_.empty() ? 0 : descriptors_.get() - 1);
  device_.note_disconnection(connection->peer->proof);
  if (!connections_.empty() && device_.shows(session->client_id)) {
    const auto& other = *connections_.begin()->second;
    device_.show(other.peer->link->source(), other.session->client_id, other.peer->proof);
  }
  congested_.erase(connection);
  writing_.insert(connection);
  inbox_.remove(connection.get());
  limit_backlog(connection);
  session->connection = nullptr;
  session->ends = wall_ms{value(context_.wall()) + std::uint64_t{session->expiry_s} * 1'000};
  const auto given_back = session->queue.detach();
  follow_shared(*session);
  for (const auto& each : given_back)
    if (const auto reader = shared_readers_.find(each.shared_filter); reader != shared_readers_.end())
      inbox_.offer_again(reader->second, each.id);
  wills_.start_delay(*session);
  if (!session->is_persistent())
    return end_session(session);
  sessions_.note_change(*session);
  watch_expiry(*session);
}

/// A client may disconnect without waiting for its answers, and what it has published is still sent. But clients that
/// keep reconnecting must not fill the memory while the cluster is away.
void mqtt_broker::limit_backlog(const connection_ptr& ended) {
  const auto unanswered = ended->answers.undecided_submissions();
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
  sessions_.erase(session);
  end_reader(*session);
  publisher_.reassign_shared(*session);
  wills_.publish_now(*session);
}

/// Its group waits for its deliveries. Other sessions can wait for the next erase_expired().
void mqtt_broker::watch_expiry(const mqtt_session& session) {
  if (std::ranges::none_of(session.subscriptions, [](const auto& each) { return mqtt::is_shared(each.first); }))
    return;
  const auto left_ms = value(session.ends) - value(std::min(session.ends, context_.wall()));
  next_expiry_ = std::min(next_expiry_, context_.now() + std::chrono::milliseconds{left_ms});
}

void mqtt_broker::end_expired_sessions() {
  next_expiry_ = deadline::max();
  for (const auto& each : sessions_.list())
    if (each->connection == nullptr && context_.wall() >= each->ends) {
      inbox_.readers().report_expiry(each->reader());
      end_session(each);
    } else if (each->connection == nullptr) {
      watch_expiry(*each);
    }
}

void mqtt_broker::erase_expired() {
  end_expired_sessions();
  std::set<std::string> shared_filters;
  for (const auto& each : sessions_.list()) {
    each->queue.erase_expired();
    if (each->connection != nullptr) // a withdrawn delivery may need a PUBREL
      sessions_.note_activity(*each);
    if (each->connection == nullptr && each->queue.size_bytes() > 0)
      shared_filters.insert_range(each->subscriptions | std::views::keys | std::views::filter(mqtt::is_shared));
  }
  for (const auto& each : shared_filters)
    publisher_.gather_shared(each);
  retained_.erase_expired();
  refusals_.erase_expired();
}

void mqtt_broker::erase_recipient(const permalink& who) {
  for (const auto& each : sessions_.list()) {
    each->queue.erase_recipient(who);
    sessions_.note_activity(*each);
  }
}

} // namespace signet::gateway
