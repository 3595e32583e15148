#pragma once
// A connection to one of several nodes of a cluster, which is replaced when it fails.

#include "clients/cpp/client.hpp"

namespace signet::client_core {

/// These URLs, and then those that the home has learned for the other members of their cluster.
std::vector<std::string> with_members(const home& where, std::vector<std::string> urls,
                                      std::optional<cluster_id> cluster = std::nullopt);

class failover_connection {
public:
  /// `urls` is not empty. `where` and `who` must outlive this object.
  failover_connection(const home& where, const own_identity& who, std::vector<std::string> urls, client_options options,
                      warning_handler warn);
  failover_connection(const failover_connection&) = delete;
  ~failover_connection();

  /// Runs `work`, and after a transient failure runs it again at the next node, until the timeout has passed since the
  /// first failure. Any failure closes the connection.
  status run(const std::function<status(client&)>& work);
  /// Starts with a connection that the caller has made.
  void adopt(std::unique_ptr<client> node);
  /// From now on run() repeats its work only once, for a caller that schedules further attempts itself.
  void retry_only_once() { retries_once_ = true; }
  /// Closes the connection. The next one starts with the next node.
  void drop();
  /// Closes a connection that has not failed. The next one starts with the same node.
  void close();
  /// A further connection, to the first node that allows it.
  result<std::unique_ptr<client>> connect_any();

  /// Null while there is no connection.
  client* current() const { return node_.get(); }
  /// Changes whenever current() does, so that users know when to subscribe again. Never 0.
  std::uint64_t generation() const { return generation_; }
  /// Known once a connection has been made.
  const cluster_id& cluster() const { return options_.cluster.value(); }
  std::chrono::milliseconds timeout() const { return options_.patience; }

private:
  status ensure_connected();

  const home& where_;
  const own_identity& who_;
  std::vector<std::string> given_urls_, urls_;
  client_options options_;
  warning_handler warn_;
  std::size_t preferred_ = 0; // index into urls_
  std::unique_ptr<client> node_;
  std::uint64_t generation_ = 1;
  bool retries_once_ = false;
};

} // namespace signet::client_core
