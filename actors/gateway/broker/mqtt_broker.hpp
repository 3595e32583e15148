#pragma once
// The MQTT server of one account: connections, sessions, subscriptions and wills. Accounts share no topics.

#include "actors/gateway/broker/waiting_wills.hpp"

namespace signet::gateway {

class mqtt_broker {
public:
  mqtt_broker(account_context& context, send_queue& outbox, inbox_window& inbox);
  /// Closes the connections without publishing their wills.
  ~mqtt_broker();

  /// The password has been checked.
  void connect(const peer_ptr& peer, mqtt::connect hello);
  void receive(const peer_ptr& peer, std::vector<mqtt::packet> packets, const credit_ptr& credit);
  /// The connection was lost, or must be ended for this reason.
  void disconnect(const peer_ptr& peer, mqtt::reason_code code, const std::string& reason);
  void disconnect_all(mqtt::reason_code code, const std::string& reason);
  /// After the account's mappings have changed.
  void follow_settings();

  /// Removes the connections that have failed.
  void advance();
  void erase_expired();

private:
  result<session_ptr> open_session(const mqtt::connect& hello, bool& is_present);
  void accept(const connection_ptr& connection, mqtt::connack answer);
  void remove(const connection_ptr& connection);
  void limit_backlog(const connection_ptr& ended);
  void end_session(const session_ptr& session);

  void handle(const connection_ptr& from, mqtt::packet packet, const credit_ptr& credit);
  void on_publish(const connection_ptr& from, mqtt::publish packet, const credit_ptr& credit);
  void on_subscribe(const connection_ptr& from, const mqtt::subscribe& packet, const credit_ptr& credit);
  void on_unsubscribe(const connection_ptr& from, const mqtt::unsubscribe& packet, const credit_ptr& credit);
  void on_disconnect(const connection_ptr& from, const mqtt::disconnect& packet);
  void follow_inbox(const connection_ptr& connection);

  account_context& context_;
  send_queue& outbox_;
  inbox_window& inbox_;
  retained_messages retained_;
  session_table sessions_;
  subscriber_index subscribers_;
  publisher publisher_;
  waiting_wills wills_;
  std::unordered_map<const mqtt_peer*, connection_ptr> connections_;
  std::vector<connection_ptr> failed_;
  std::vector<peer_ptr> backlog_; // ended connections whose publishes have no outcome yet
};

} // namespace signet::gateway
