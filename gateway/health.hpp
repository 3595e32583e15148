#pragma once
// What /readyz and /metrics say.

#include "gateway/cluster_watch.hpp"
#include "gateway/node_watch.hpp"

namespace signet::gateway {

/// Thread-safe. It may block for a few seconds.
class readiness {
public:
  readiness(const services& shared, node_watch& nodes, cluster_watch& cluster)
      : shared_{shared}, nodes_{nodes}, cluster_{cluster} {}
  /// unavailable: says why.
  status check();

private:
  const services& shared_;
  node_watch& nodes_;
  cluster_watch& cluster_;
};

struct listener_figures {
  std::size_t mqtt_connections = 0, http_connections = 0;
  std::optional<std::int64_t> certificate_left_s;
};
/// In the text format of Prometheus. It names no account, because it is served without a login.
std::string metrics_text(const services& shared, const listener_figures& listeners);

} // namespace signet::gateway
