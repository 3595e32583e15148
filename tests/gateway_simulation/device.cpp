#include "tests/gateway_simulation/device.hpp"

namespace signet::gateway::simulation {

class device::link final : public client_link {
public:
  explicit link(device& of) : device_{of}, number_{of.connection_} {}

  bool offer(const mqtt::packet& packet) override {
    require(mqtt::encode(packet, mqtt::role::server, device_.settings_.version).has_value(),
            "the gateway sends an invalid packet");
    if (!is_closed_)
      device_.on_connection(number_, device_.last_received_, [&to = device_, packet] { to.take(packet); });
    return !is_closed_;
  }
  void close() override {
    if (!std::exchange(is_closed_, true))
      device_.on_connection(number_, device_.last_received_, [&to = device_] { to.lose_connection(false); });
  }
  std::size_t queued() const override { return 0; }
  void done(std::size_t) override {}
  void allow(link_state, std::size_t) override {}
  void limit_output(std::size_t) override {}
  channel_kind channel() const override { return channel_kind::tcp; }
  bytes exporter() const override { return {}; }
  std::string source() const override { return "simulation"; }
  bool loopback() const override { return true; }

private:
  device& device_;
  const std::uint64_t number_;
  bool is_closed_ = false;
};

void device::on_connection(std::uint64_t number, deadline& last, std::function<void()> event) {
  world_.loop.in_order(last, latency_, [this, number, event = std::move(event)] {
    if (number == connection_)
      event();
  });
}

void device::connect() {
  const auto account = world_.find(settings_.account->name);
  if (!account)
    return world_.loop.after(500ms, [this] { connect(); });
  account_ = account;
  latency_ = 1ms + world_.loop.up_to(30ms);
  peer_ = std::make_shared<mqtt_peer>(std::make_shared<link>(*this));
  mqtt::connect hello;
  hello.version = settings_.version;
  hello.clean_start = !settings_.is_persistent;
  hello.client_id = peer_->client_id = settings_.client_id;
  if (settings_.version == mqtt::protocol_version::v5) {
    hello.props.add(mqtt::property_id::session_expiry_interval, settings_.is_persistent ? 86'400U : 0U);
    hello.props.add(mqtt::property_id::receive_maximum, receive_maximum_);
  }
  peer_->proof = {settings_.account->password_hash};
  account->post(input::client_connected{peer_, hello});
}

void device::lose_connection(bool silently) {
  const auto peer = std::exchange(peer_, nullptr);
  if (!peer)
    return;
  trace("loses its connection");
  ++connection_;
  is_connected_ = false;
  if (const auto account = account_.lock(); account && !silently)
    account->post(input::connection_ended{peer, mqtt::reason_code::unspecified_error, "closed by the client"});
  world_.loop.after(100ms + world_.loop.up_to(world_.loop.one_in(6) ? 10s : 500ms), [this] { connect(); });
}

void device::send(mqtt::packet packet) {
  if (!is_connected_)
    return;
  on_connection(connection_, last_sent_, [this, packet = std::move(packet)] {
    if (const auto account = account_.lock())
      account->post(input::packets_received{peer_, {packet}, std::make_shared<held_credit>(peer_, 1)});
  });
}

void device::take(const mqtt::packet& packet) {
  const auto* const answer = std::get_if<mqtt::connack>(&packet);
  require(is_connected_ == (answer == nullptr), "CONNACK must be the first packet");
  if (answer == nullptr)
    return on_packet(packet);
  require(!mqtt::is_refusal(answer->code), settings_.client_id + " is refused");
  require(answer->session_present || !has_session_ || world_.records.has_lost_store,
          settings_.client_id + " has lost its session");
  trace(answer->session_present ? "resumes its session" : "starts a session");
  is_connected_ = true;
  has_session_ = settings_.is_persistent;
  on_connected(answer->session_present);
}

} // namespace signet::gateway::simulation
