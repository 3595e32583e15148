#pragma once
// One process of a replicated gateway (docs/decisions/0052-the-gateway-in-the-cluster.md). It begins as a standby, and
// runs the gateway once it has the lease. It never becomes a standby again: the process starts anew instead.

#include "gateway/gateway.hpp"

namespace signet::gateway {

struct standby_settings {
  std::string link;     ///< HOST:PORT at which the other processes reach this one; empty: there are none
  std::string listener; ///< for that link; empty: see listener_for_link
  /// Is called from any thread when the lease is lost. It must not return.
  std::function<void()> start_anew;
};

class replicated_gateway {
public:
  /// As running_gateway::start().
  static result<std::unique_ptr<replicated_gateway>> start(gateway_settings settings, standby_settings how);
  /// A holder gives up its lease, so that a standby takes over at once.
  ~replicated_gateway();

  std::vector<std::string> listening() const;
  void reload();

private:
  struct state;
  explicit replicated_gateway(std::unique_ptr<state> started);
  std::unique_ptr<state> state_;
};

} // namespace signet::gateway
