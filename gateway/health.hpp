#pragma once
// What /readyz and /metrics say.

#include "gateway/cluster_watch.hpp"

namespace signet::gateway {

/// Thread-safe. It may block for a few seconds, and reuses its answer for one.
class readiness {
public:
  readiness(const services& shared, cluster_watch& cluster) : shared_{shared}, cluster_{cluster} {}
  /// unavailable: says why.
  status check();

private:
  bool reaches_node();

  const services& shared_;
  cluster_watch& cluster_;
  std::atomic<deadline> valid_until_{};
  std::atomic<bool> reaches_node_{false};
};

struct listener_figures {
  std::size_t mqtt_connections = 0, http_connections = 0;
  std::optional<std::int64_t> certificate_left_s;
};
/// In the text format of Prometheus. It names no account, because it is served without a login.
std::string metrics_text(const services& shared, const listener_figures& listeners);

} // namespace signet::gateway
