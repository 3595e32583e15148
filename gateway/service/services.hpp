#pragma once
// What the threads of a running gateway share. Everything here is thread-safe, and outlives the accounts.

#include "gateway/core/context.hpp"
#include "gateway/link/node_sessions.hpp"
#include "gateway/relay/login_queue.hpp"
#include "gateway/relay/lookup_pool.hpp"
#include "gateway/relay/webhook_client.hpp"
#include "gateway/runtime/fiber_pool.hpp"

#include <stop_token>

namespace signet::gateway {

struct services {
  services(node_access to, std::shared_ptr<node_sessions> with, std::unique_ptr<store> opened);
  account_environment for_accounts();

  const std::shared_ptr<node_sessions> sessions;
  login_queue logins;
  node_access access;
  lookup_pool lookups{access};
  metrics counts;
  std::atomic<bool> is_stopping{false}; ///< no new work is taken
  std::stop_source stopped;             ///< nobody waits for the work in progress any longer
  std::unique_ptr<store> disk;
  topic_exchange topics{*disk, system_clock(), counts};
  peer_names names;
  std::optional<webhook_client> webhooks{std::in_place};
  /// There are more threads than cores, because saving acknowledgements blocks on the disk.
  fiber_pool node_jobs{12, 4'096};
  /// Hashing and encrypting a large file would delay the other jobs of its thread.
  fiber_pool file_jobs{4, 1'024};
};

} // namespace signet::gateway
