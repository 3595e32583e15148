#pragma once
// Everything that the actor of one account holds. It is rebuilt from the store when the actor restarts.

#include "actors/gateway/broker/mqtt_broker.hpp"
#include "actors/gateway/broker/webhook_delivery.hpp"

namespace signet::gateway {

class account {
public:
  explicit account(account_context from);

  void reconfigure(account_config_ptr config);
  /// Call it after every task. It starts the work that the task has made due.
  void advance();

  account_context context;
  send_queue outbox;
  inbox_window inbox;
  mqtt_broker broker;

private:
  void erase_expired();

  std::shared_ptr<webhook_delivery> webhook_;
  bool is_tick_scheduled_ = false;
};

/// How other threads and actors reach an account, across restarts of its actor. Thread-safe.
class account_handle {
public:
  using account_task = std::function<void(account&)>;

  explicit account_handle(account_config_ptr config) : config_{std::move(config)} {}

  /// Null once the account has been removed.
  account_config_ptr config() const { return config_.load(); }
  void set_config(account_config_ptr config) { config_ = std::move(config); }

  /// Tasks run in the order in which they were posted. Those that reach an actor as it fails are lost.
  void post(account_task what);
  /// `send` is null while there is no actor. Tasks then wait for the next one.
  void set_actor(std::function<void(account_task)> send);

  std::atomic<std::size_t> http_requests{0};
  std::atomic<std::uint64_t> actors_ended{0}; ///< a new actor does not know the requests of the last one

private:
  std::atomic<account_config_ptr> config_;
  std::mutex mutex_;
  std::function<void(account_task)> send_;
  std::vector<account_task> waiting_;
};
using account_handle_ptr = std::shared_ptr<account_handle>;

} // namespace signet::gateway
