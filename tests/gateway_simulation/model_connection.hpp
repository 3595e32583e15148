#pragma once
// A connection to a node of the model. It speaks the real protocol, so the gateway's client code runs unchanged.

#include "messages/envelope/login.hpp"
#include "tests/gateway_simulation/model_cluster.hpp"

namespace signet::gateway::simulation {

class model_connection final : public client_core::client_transport {
public:
  explicit model_connection(model_cluster& cluster) : cluster_{cluster}, socket_{++cluster.last_socket} {
    cluster.connections[socket_] = this;
  }
  ~model_connection() override { cluster_.connections.erase(socket_); }

  status write(bytes_view data, deadline until) override;
  result<bytes> read(deadline until) override;
  int native_handle() override { return socket_; }
  std::optional<bytes> exporter(const std::string&) override { return std::nullopt; }
  void close() override {}

  /// `on_readable` is called once.
  void watch(std::function<void()> on_readable);
  void deliver();
  /// The answers that are on their way are lost.
  void interrupt(bool silently);

private:
  void send(const mqtt::packet& packet);
  void send(const std::string& topic, bytes payload, mqtt::packet_id id = 0);
  void notify();
  void take(const mqtt::connect& packet);
  void take(const mqtt::auth& packet);
  void take(const mqtt::subscribe& packet);
  void take(const mqtt::publish& packet);
  void take(const mqtt::puback& packet);
  void take(const mqtt::pingreq&) { send(mqtt::pingresp{}); }
  static void take(const auto&) {}

  model_cluster& cluster_;
  const int socket_;
  enum class health : std::uint8_t { up, silent, closed } health_ = health::up;
  mqtt::decoder decoder_{mqtt::role::client, mqtt::limits::none()};
  bytes output_;
  std::function<void()> on_readable_;
  login_hello user_;
  std::optional<std::uint64_t> delivered_; // once the inbox is subscribed to
  std::optional<std::uint64_t> start_;     // if the reader has asked for another one than its cursor
  unsigned deliveries_in_flight_ = 0;
};

} // namespace signet::gateway::simulation
