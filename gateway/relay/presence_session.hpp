#pragma once
// A session whose only purpose is that bots see its account as online. It outlives its connection, so that neither the
// restart of a node nor a takeover looks like a device that has left. Each login replaces the last one.

#include "gateway/relay/node_access.hpp"

namespace signet::gateway {

struct presence_request {
  bool is_online = false;
};
struct presence_shown {
  bool is_online = false;
  status how;
};

/// Its functions block. One thread at a time.
class presence_session {
public:
  explicit presence_session(const node_access& access) : access_{access} {}
  /// The session stays open in the cluster, unless is_removed is set.
  ~presence_session();
  presence_shown run(const account_config& account, presence_request request);

  std::atomic<bool> is_removed{false}; ///< its account

private:
  status open(const account_config& account);

  const node_access& access_;
  std::unique_ptr<account_connection> connection_;
};

} // namespace signet::gateway
