#pragma once
// What a command or a running gateway needs to work with a home that the cluster stores.

#include "gateway/link/node_sessions.hpp"
#include "gateway/replication/home_mirror.hpp"

namespace signet::gateway {

struct replicated_home {
  /// `to` has the gateway's key.
  explicit replicated_home(node_access to);

  /// A copy of the state that the holder has saved. Its files are gone when it is closed.
  result<std::unique_ptr<storage::environment>> copy_state() const;
  /// Waits briefly until the holder has the edits of this home. False: it was not reached.
  bool wait_for_holder() const;

  const node_access access;
  const std::shared_ptr<node_sessions> sessions;
  const row_codec codec;
  home_mirror mirror;
};

struct moved_accounts {
  std::size_t added, total;
};
/// Stores the accounts of `from`, with their state, in the cluster. It can be repeated after a failure. If there is
/// state to move, the active gateway starts again. locked: a gateway is running in
/// `from`.
result<moved_accounts> move_home(const gateway_home& from, replicated_home& to, const admin::gateway_replication& mark);

} // namespace signet::gateway
