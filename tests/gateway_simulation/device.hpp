#pragma once
// An MQTT client that follows the specification, on a network that delays packets and loses connections.

#include "tests/gateway_simulation/gateway_process.hpp"

namespace signet::gateway::simulation {

struct device_settings {
  account_config_ptr account;
  std::string client_id;
  mqtt::protocol_version version;
  mqtt::qos quality;
  bool is_persistent;
};

class device {
public:
  device(surroundings& in, device_settings how) : world_{in}, settings_{std::move(how)} {}
  virtual ~device() = default;

  /// From now on it reconnects by itself.
  void start() { connect(); }
  /// What is on its way is lost. `silently`: the gateway learns of it only through the next connection.
  void lose_connection(bool silently);

protected:
  /// `is_present`: the gateway has kept the session.
  virtual void on_connected(bool is_present) = 0;
  virtual void on_packet(const mqtt::packet& packet) = 0;
  bool is_connected() const { return is_connected_; }
  void send(mqtt::packet packet);
  void trace(const std::string& what) const { world_.loop.trace(settings_.client_id + " " + what); }

  surroundings& world_;
  const device_settings settings_;
  std::uint32_t receive_maximum_ = UINT16_MAX;

private:
  class link;
  void connect();
  void take(const mqtt::packet& packet);
  /// It does not happen if the connection is lost before.
  void on_connection(std::uint64_t number, deadline& last, std::function<void()> event);

  std::weak_ptr<hosted_account> account_;
  peer_ptr peer_;
  std::uint64_t connection_ = 0;
  milliseconds latency_{};
  deadline last_sent_{}, last_received_{};
  bool is_connected_ = false, has_session_ = false;
};

} // namespace signet::gateway::simulation
