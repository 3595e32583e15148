#pragma once
// The HTTP listeners. Each connection has a fiber, because uploads, downloads and event streams wait in turn for the
// client and for the cluster.

#include "actors/bridge/door.hpp"
#include "actors/bridge/stream.hpp"
#include "gateway/http/http_connection.hpp"
#include "gateway/runtime/fiber_pool.hpp"
#include "messages/util/descriptor.hpp"
#include "storage/setup/addresses.hpp"

#include <atomic>

namespace signet::gateway {

class http_server {
public:
  struct client {
    std::string address;
    /// Connections that have logged in no longer count against the lower limits for the others.
    std::function<void()> on_login;
    client_certificate certificate{};
  };
  using handler = std::function<void(http_connection&, const http_request&, const client&)>;

  explicit http_server(handler answer);
  ~http_server() { stop(); }

  /// Before start(). Returns the port. `setting` names the flag in errors.
  result<std::uint16_t> listen(const endpoint& at, bool uses_tls, const std::string& setting);
  /// For the connections from now on. Any thread.
  void set_certificate(std::shared_ptr<const tls_context> certificate) { certificate_ = std::move(certificate); }
  void start();
  /// Returns a socket on which it serves a client with this address, without TLS. Any thread.
  result<descriptor> adopt(const std::string& address, const client_certificate& shown);
  /// Ends all connections, and waits for their fibers.
  void stop();
  std::size_t connections() const { return entrance_.connections(); }

private:
  struct listener {
    descriptor socket;
    bool uses_tls;
  };
  void accept_connections();
  void accept_one(const listener& at);
  void serve(int socket, bool uses_tls, const boost::asio::ip::address& from, const client_certificate& forwarded = {});

  const handler answer_;
  std::vector<listener> listeners_;
  std::atomic<std::shared_ptr<const tls_context>> certificate_;
  descriptor stop_; // readable once the server stops
  door entrance_;
  fiber_pool threads_;
  std::jthread acceptor_;
};

} // namespace signet::gateway
