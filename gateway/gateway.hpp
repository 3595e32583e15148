#pragma once
// The gateway: plain MQTT and HTTP for clients that cannot sign (docs/clients/gateway.md). ARCHITECTURE.md shows its
// actors.

#include "gateway/backup_job.hpp"
#include "gateway/link/node_sessions.hpp"
#include "gateway/replication/forwarding.hpp"
#include "gateway/store/store.hpp"

namespace signet::gateway {

struct gateway_settings {
  node_access access;
  /// Each is ADDRESS:PORT, or empty. Port 0 selects a free one.
  std::string mqtt{}, mqtts{}, ws{}, wss{}, http{}, https{};
  std::string certificate{}, key{};
  std::string client_authority{};     ///< empty: clients have only passwords
  std::vector<std::string> origins{}; ///< of pages that may open a WebSocket
  backup_plan backup{};
};

/// What a process that holds the lease of a replicated gateway has prepared.
struct replicated_parts {
  std::shared_ptr<node_sessions> sessions;
  std::unique_ptr<store> disk;
};

class running_gateway {
public:
  /// Call block_stop_signals() and start_logging() first. It starts also while no node can be reached.
  static result<std::unique_ptr<running_gateway>> start(gateway_settings settings, replicated_parts replicated = {});
  /// Waits up to 5 s for the messages in progress, and closes all connections.
  ~running_gateway();

  /// URLs, such as mqtt://127.0.0.1:1884 and http://127.0.0.1:8080.
  std::vector<std::string> listening() const;
  /// Reads the certificate and its key again. After an error, which is logged, the earlier ones stay in use.
  void reload();
  /// Only if it is replicated. Returns a socket that continues a client's connection to a standby. Any thread.
  result<descriptor> accept_forwarded(client_protocol protocol, const forwarded_client& client);

private:
  struct state;
  explicit running_gateway(std::unique_ptr<state> started);
  std::unique_ptr<state> state_;
};

} // namespace signet::gateway
