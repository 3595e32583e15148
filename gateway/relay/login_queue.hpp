#pragma once
// Limits the logins in progress at each node. A node takes only so many unauthenticated connections from one address,
// and thousands of simultaneous logins would all time out.

#include "clients/cpp/client.hpp"
#include "gateway/runtime/handoff.hpp"

namespace signet::gateway {

/// Thread-safe.
class login_queue {
public:
  /// For client_options::schedule_login. If a node does not answer, the logins that wait for it fail too, so that they
  /// can try another one.
  /// `is_shared`: the logins share the gateway's session, and so their log entries.
  client_core::login_result run(const std::string& url, const std::function<bool()>& is_shared,
                                const std::function<client_core::login_result()>& log_in);

private:
  struct node_logins {
    std::size_t running = 0;
    std::deque<handoff<status>*> waiting;
  };
  status enter(const std::string& url, bool is_shared);
  void leave(const std::string& url, const status& node_health, bool is_shared);

  std::mutex mutex_;
  std::map<std::string, node_logins> nodes_;
};

} // namespace signet::gateway
