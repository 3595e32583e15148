#pragma once
// What the parts of an account share. They all run in the account's actor, and none of them blocks: work that does is
// given to a thread pool, and its result comes back as a task.

#include "actors/gateway/accounts/peer_names.hpp"
#include "actors/gateway/relay/blocking_pool.hpp"
#include "actors/gateway/relay/monitoring.hpp"
#include "actors/gateway/relay/node_access.hpp"
#include "actors/gateway/relay/socket_watcher.hpp"
#include "actors/gateway/relay/store.hpp"

#include <stop_token>

namespace signet::gateway {

using client_core::deadline;
using client_core::in;

/// Of the whole gateway. Everything here is thread-safe, and outlives the accounts.
struct services {
  services(node_access to, std::unique_ptr<store> opened)
      : access{std::move(to)}, disk{std::move(opened)}, names{access.home.owner().directory()} {}

  const node_access access;
  metrics counts;
  std::atomic<bool> is_stopping{false}; ///< no new work is taken
  std::stop_source stopped;             ///< nobody waits for the work in progress any longer
  std::unique_ptr<store> disk;
  peer_names names;
  socket_watcher sockets;
  blocking_pool node_threads{1'024}, webhook_threads{1'024};
};

using task = std::function<void()>;

struct account_context {
  services& shared;
  account_config_ptr config;
  /// Runs a task in this actor after a delay. Any thread may call it. Tasks of an actor that has ended are discarded.
  std::function<void(task, std::chrono::milliseconds)> post;
  /// Running jobs hold it. An account is not restarted while one of them could still use its lanes.
  std::shared_ptr<void> lifetime;

  std::string subject() const { return log_field("account", config->name); }

  /// Calls `work` on the pool, and then `then` with its result in the actor. An exception makes the actor fail.
  template <class Work, class Then>
  void run_blocking(blocking_pool& pool, Work work, Then then) const {
    pool.run([work = std::move(work), then = std::move(then), post = post, lifetime = lifetime]() mutable {
      try {
        post([then, done = std::make_shared<decltype(work())>(work())] { then(std::move(*done)); }, {});
      } catch (...) {
        post([failure = std::current_exception()] { std::rethrow_exception(failure); }, {});
      }
    });
  }

  /// Calls `then` in the actor once the change is durable.
  void write_durably(store::change what, task then) const {
    shared.disk->write(std::move(what), [post = post, then = std::move(then)] { post(then, {}); });
  }
};

} // namespace signet::gateway
