#pragma once
// Finds out which nodes the gateway could use, also those that no account needs at present.

#include "gateway/service/services.hpp"

namespace signet::gateway {

/// Thread-safe.
class node_watch {
public:
  explicit node_watch(services& shared) : shared_{shared} {}
  ~node_watch() { stop(); }

  void start();
  void stop() { thread_.stop(); }
  /// unavailable: no node accepts a connection. It reuses its answer for a second.
  status check();

private:
  std::vector<std::string> urls() const;
  status probe(const std::string& url) const;
  void probe_all();

  services& shared_;
  std::map<std::string, std::string> problems_; // by URL, as last logged
  std::atomic<deadline> valid_until_{};
  std::atomic<bool> has_usable_node_{false};
  fiber_pool thread_{1, 1};
};

} // namespace signet::gateway
