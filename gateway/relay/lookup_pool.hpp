#pragma once
// Connections for the requests that only read: queries, and checks before a request to an actor. They are apart from
// the sender's and the receiver's, so a slow query delays no message.

#include "gateway/relay/node_access.hpp"

#include <mutex>

namespace signet::gateway {

/// Whether the node has decided about the request, so that its connection is still good.
template <class T>
bool is_answer_of_node(const result<T>& answer) {
  constexpr std::array decided{ec::not_found, ec::not_authorized, ec::overloaded, ec::rate_limited};
  return answer || std::ranges::count(decided, answer.error().code) > 0;
}

/// A type or a query of a bot's kind.
struct actor_entry_point {
  permalink bot;
  std::string kind, name;
  bool is_type = true;

  /// For the node's topic `actor`, which answers whether it is open to the client.
  nlohmann::json to_request() const;
  auto operator<=>(const actor_entry_point&) const = default;
};

/// Thread-safe.
class lookup_pool {
public:
  explicit lookup_pool(const node_access& access) : access_{access} {}

  /// Blocks, also while all connections of the account are in use. An error of `work` closes the connection.
  /// `work` sees everything that the cluster had committed at `fresh_at`, which may take a new login.
  status run(const account_config& account, const std::function<status(client_core::client&)>& work,
             client_core::deadline fresh_at = {});
  /// Whether the bot takes this from the account. not_found: it is closed to clients. not_authorized: it is open only
  /// to others.
  status check_open(const account_config& account, const actor_entry_point& target);
  /// A yes is remembered for a second, because the node checks each request again. It does not block.
  bool was_open(const account_config& account, const actor_entry_point& target);
  /// not_found: it is unknown, used or expired.
  status check_callback(const account_config& account, const permalink& bot, const std::string& token);
  /// Returns when the erasure is durable. not_found: no request of the account has named this subject.
  status erase_subject(const account_config& account, const std::string& name);
  /// Call it every second.
  void close_idle();

private:
  struct connections {
    std::vector<std::unique_ptr<account_connection>> idle;
    std::size_t in_use = 0;
    client_core::deadline last_used{};
  };
  /// If the result is null or older than `fresh_at`, the caller opens a connection.
  result<std::unique_ptr<account_connection>> acquire(const account_id& account, client_core::deadline fresh_at);
  void release(const account_id& account, std::unique_ptr<account_connection> connection);
  status ask(const account_config& account, const char* topic, const nlohmann::json& request,
             client_core::deadline fresh_at = {});
  /// Only a node that has caught up may answer not_found.
  status ask_until_current(const account_config& account, const char* topic, const nlohmann::json& request);

  const node_access& access_;
  std::mutex mutex_;
  std::map<account_id, connections> by_account_;
  std::set<std::pair<account_id, actor_entry_point>> open_;
  /// Anyone can post to an invalid callback URL, and all accounts share the nodes' limit on logins from one address.
  client_core::deadline next_refresh_{};
};

} // namespace signet::gateway
