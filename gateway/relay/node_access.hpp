#pragma once
// A connection to the cluster under the identity of an account.

#include "clients/cpp/failover_connection.hpp"
#include "gateway/accounts/gateway_home.hpp"

namespace signet::gateway {

struct node_access {
  gateway_home home;
  std::vector<std::string> urls;
  client_core::client_options options;
  bool spreads_accounts = false;
};

/// Makes each login prove the gateway's key, which is created if it does not exist.
status use_gateway_key(node_access& access);

/// It connects when it is first used. One thread at a time.
struct account_connection {
  static result<std::unique_ptr<account_connection>> open(const node_access& access, const std::string& account);
  account_connection(const node_access& access, client_core::own_identity identity);

  /// A login publishes an identity that a restore of the cluster has lost, but not its encryption key. Until this is
  /// called, others would write to the account in plaintext. A failure is logged.
  void announce_key(const account_config& account, client_core::client& node) const;

  client_core::home where;
  client_core::own_identity who;
  client_core::warning_handler warn;
  client_core::failover_connection nodes;
  const std::size_t node_count;
  const client_core::deadline created = client_core::in({}); ///< before its first login
};

/// The next step for an existing account that the cluster does not admit, because it is newer than a restored backup.
std::string readmission_advice(const permalink& account);
/// Whether the cluster has refused the account's login, as opposed to being unavailable.
bool is_account_refused(const error& problem);
/// Logs a problem that concerns only this account for each account, and any other once for all of them.
void log_cluster_problem(std::string_view event, const std::string& account, const error& problem);
/// The pause after this many failures in a row, with jitter.
std::chrono::milliseconds retry_delay(const error& problem, std::uint64_t failures, random_source& random);

} // namespace signet::gateway
