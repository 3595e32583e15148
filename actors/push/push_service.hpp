#pragma once
// What the sessions and the sender of pushes share: the allowed hosts, the keys and the counters. It is thread-safe.

#include "actors/push/web_push.hpp"
#include "messages/envelope/data_key.hpp"
#include "net/http_grants.hpp"
#include "storage/setup/settings.hpp"

#include <map>
#include <mutex>

namespace signet {

/// Derived from the cluster secret, so all nodes have the same.
struct push_keys {
  p256_key vapid;
  data_key storage;

  bytes encrypt(const public_key& device, const push_subscription& what, random_source& random) const;
  /// Nothing: it was redacted, or stored under another cluster secret.
  std::optional<push_subscription> decrypt(const public_key& device, bytes_view secret) const;
};

class push_service {
public:
  /// The settings are read when they are used, and must outlive this.
  explicit push_service(const node_settings& settings) : node_{settings} {}

  const push_settings& settings() const { return node_.push; }
  bool is_enabled() const { return !settings().hosts.empty(); }
  /// Whether it is an HTTPS URL of a listed host.
  bool allows_endpoint(const std::string& url) const;
  bool allows_address(const std::string& address) const;
  /// Null until this node has the cluster secret.
  const push_keys* keys();

  void count(const char* result);
  std::map<std::string, std::uint64_t> counts() const;

private:
  const node_settings& node_;
  mutable std::mutex mutex_;
  std::optional<push_keys> keys_; // set once
  std::map<std::string, std::uint64_t> counts_;
};

} // namespace signet
