#pragma once
// Both ends of forwarding.hpp: the listeners of a standby, and the link on which a holder takes their connections.

#include "actors/bridge/door.hpp"
#include "gateway/replication/forwarding.hpp"
#include "gateway/replication/tunnel.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <list>
#include <set>
#include <thread>

namespace signet::gateway {

/// Thread-safe, once it has been started. It has one thread.
class forwarder {
public:
  struct server {
    /// What a probe is told. Nothing: this process does not serve.
    std::function<std::optional<std::uint64_t>(client_protocol)> edited;
    std::function<result<descriptor>(client_protocol, const forwarded_client&)> accept;
  };

  forwarder(std::shared_ptr<const link_tls> tls, const public_key& gateway) : tls_{std::move(tls)}, gateway_{gateway} {}
  ~forwarder() { stop(); }

  /// These two return the port. `setting` names the flag in errors.
  result<std::uint16_t> listen(const endpoint& at, client_protocol protocol, bool uses_tls, const std::string& setting);
  result<std::uint16_t> listen_for_standbys(const endpoint& at);
  void start();
  void stop();

  void set_certificate(std::shared_ptr<const tls_context> certificate) { certificate_ = std::move(certificate); }
  /// Where connections go from now on. Until there is a holder, they wait.
  void set_holder(std::optional<endpoint> at);
  /// While this process cannot know of a new holder, connections do not wait for one.
  void set_informed(bool is_informed) { is_informed_ = is_informed; }
  /// Ends the connections to the earlier holder.
  void note_takeover();
  /// Frees the ports of clients for the running gateway. Their connections remain.
  void close_listeners();
  void serve(server with);

private:
  using acceptor = boost::asio::ip::tcp::acceptor;
  using accepted_handler = std::function<void(const tunnel_end_ptr&, const boost::asio::ip::address&)>;
  struct waiting_client;
  using client_ptr = std::shared_ptr<waiting_client>;

  result<std::uint16_t> open(std::list<acceptor>& into, const endpoint& at, const std::string& setting,
                             accepted_handler then);
  void accept_next(acceptor& at, const accepted_handler& then);
  void after(std::chrono::milliseconds pause, std::function<void()> then);
  /// Null: the address has too many connections. Otherwise, call it once the other side is known.
  std::function<void()> admit(tunnel_end& end, const boost::asio::ip::address& from);
  void forward(const client_ptr& client);
  void take_forwarded(const tunnel_end_ptr& link);

  const std::shared_ptr<const link_tls> tls_;
  const public_key gateway_;
  door entrance_{{.connections_max = 40'000, .strangers_per_address_max = 4'096}};
  std::atomic<std::shared_ptr<const tls_context>> certificate_;
  std::atomic<bool> is_informed_{true};
  std::set<tunnel_end*> to_holder_;
  std::optional<endpoint> holder_;
  server server_;
  boost::asio::io_context io_{1};
  std::list<acceptor> for_clients_, for_standbys_;
  std::jthread thread_;
};

} // namespace signet::gateway
