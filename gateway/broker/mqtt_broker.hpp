#pragma once
// The MQTT server of one account: connections, sessions, subscriptions and wills.

#include "gateway/broker/bot_publishes.hpp"
#include "gateway/broker/shared_reader.hpp"
#include "gateway/broker/topic_reader.hpp"
#include "gateway/broker/waiting_wills.hpp"

namespace signet::gateway {

class mqtt_broker {
public:
  mqtt_broker(account_context& context, send_queue& outbox, inbox_window& inbox, device_state& device);
  /// Closes the connections. Their wills are published by the next broker of the account.
  ~mqtt_broker();

  /// Its credential has been checked.
  void connect(const peer_ptr& peer, mqtt::connect hello);
  void receive(const peer_ptr& peer, std::vector<mqtt::packet> packets, const credit_ptr& credit);
  /// The connection was lost, or must be ended for this reason.
  void disconnect(const peer_ptr& peer, mqtt::reason_code code, const std::string& reason);
  /// After the account's settings have changed.
  void follow_settings();
  void take_topics() { topics_.take_waiting(); }

  /// Does what the inputs since the last call have made due. A commit and write_output() must follow.
  void advance();
  void write_output();
  bool has_work() const { return sessions_.has_active() || from_bots_->has_work(); }
  void erase_expired();
  void erase_recipient(const permalink& who);

private:
  result<session_ptr> open_session(const mqtt::connect& hello, bool& is_present);
  void serve(const session_ptr& session);
  void end_overflowed(const session_ptr& session);
  void remove(const connection_ptr& connection);
  void limit_backlog(const connection_ptr& ended);
  void end_session(const session_ptr& session);
  void watch_expiry(const mqtt_session& session);
  void end_expired_sessions();

  void handle(const connection_ptr& from, mqtt::packet packet, const credit_ptr& credit);
  void on_publish(const connection_ptr& from, mqtt::publish packet, const credit_ptr& credit);
  void on_subscribe(const connection_ptr& from, const mqtt::subscribe& packet);
  void on_unsubscribe(const connection_ptr& from, const mqtt::unsubscribe& packet);
  void on_disconnect(const connection_ptr& from, const mqtt::disconnect& packet);
  void answer_publish(mqtt_connection& to, std::uint64_t ticket, const local_message_ptr& message,
                      const status& outcome);
  mqtt::reason_code add_subscription(mqtt_connection& from, const mqtt::subscription& wanted, std::uint32_t identifier);
  /// Tells the inbox what the session wants.
  void follow_filters(const mqtt_session& session);
  void end_reader(const mqtt_session& session) { inbox_.readers().follow(session_reader(session.client_id), {}); }
  bool has_descriptors() const;
  void send_refused_again();
  void follow_shared(const mqtt_session& session);
  void follow_shared(const std::string& filter);

  account_context& context_;
  send_queue& outbox_;
  inbox_window& inbox_;
  device_state& device_;
  retained_messages retained_;
  session_table sessions_;
  refusals refusals_;
  publisher publisher_;
  topic_reader topics_{context_, publisher_, sessions_};
  waiting_wills wills_;
  const std::shared_ptr<bot_publishes> from_bots_ =
      std::make_shared<bot_publishes>(context_, inbox_, publisher_, refusals_);
  std::map<std::string, std::shared_ptr<shared_reader>> shared_readers_; // by filter
  std::unordered_map<const mqtt_peer*, connection_ptr> connections_;
  std::set<connection_ptr> writing_, congested_;
  gauge_share descriptors_;
  deadline retry_congested_at_{};
  deadline next_expiry_{};        // of a session with a shared subscription
  std::vector<peer_ptr> backlog_; // ended connections whose publishes have no outcome yet
};

} // namespace signet::gateway
