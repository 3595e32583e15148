#pragma once
// The status and metrics that a node publishes to identities with a monitoring grant.

#include "clients/cpp/client.hpp"
#include <mutex>

namespace signet::client_core {

inline const std::string status_topic = "signet/v1/status", metrics_topic = "signet/v1/metrics";

/// The next report on a subscribed topic. A node that stays silent for 30 seconds is an error.
result<mqtt::publish> next_report(client& node);

/// The newest reports of a node. One thread writes them, and any thread may read them.
class report_cache {
public:
  /// Stores each report until the connection fails, and returns that failure.
  error follow(client& node, const std::function<void()>& on_report);
  /// The reports remain valid for a while, because a connection ends routinely when its login expires.
  void note_failure(const error& why);

  result<std::string> status() const { return if_fresh(status_); }
  result<std::string> metrics() const { return if_fresh(metrics_); }
  result<std::string> ready() const;

private:
  /// Old figures would make a silent node look healthy.
  result<std::string> if_fresh(const std::string& report) const;

  mutable std::mutex mutex_;
  std::string status_, metrics_, failure_;
  std::chrono::steady_clock::time_point received_at_{};
};

} // namespace signet::client_core
