#pragma once
// Holds the bridge while it runs. It is last in the supervision tree, so it restarts whenever a service before it does,
// and every client then reconnects to running actors. On a node that is still joining, it first waits for membership
// and a leader.

#include "actors/bridge/bridge.hpp"
#include "actors/session/session.hpp"
#include "storage/setup/settings.hpp"

#include <future>

namespace signet {

/// Outlives its actors. Any thread may ask.
class client_listeners {
public:
  /// Starts the actor, and listens unless the node is joining or restoring. Throws if a listener cannot be opened.
  caf::actor open(caf::actor_system& system, const node_settings& settings,
                  const std::shared_ptr<session_services>& services);
  /// Once: what has become of the first open().
  status wait_for_first();
  /// Certificates, proxies and limits for connections from now on. After an error the old ones stay.
  status reload(const node_settings& settings);
  void close();

  /// The one that listens now; null: none.
  std::shared_ptr<bridge> standing() const;
  /// URL and port of each listener.
  std::vector<std::pair<std::string, std::uint16_t>> listening() const;
  /// Of one more listener, on loopback, for the gateway of this node. Empty: it is not open.
  std::string gateway_url() const;

  std::atomic<bool> joining{false}, restoring{false}; ///< until it has been opened

private:
  void take(const node_settings& settings, session_services services);
  std::vector<std::pair<std::string, std::uint16_t>> all_listening() const;
  void tell_first(const status& opened);

  mutable std::mutex mutex_;
  bridge_settings how_;
  std::atomic<session_services_ptr> services_;
  std::shared_ptr<bridge> bridge_;
  std::promise<status> first_;
  std::future<status> first_known_ = first_.get_future();
  bool first_told_ = false;
  std::atomic<bool> has_gateway_{false};
};

} // namespace signet
