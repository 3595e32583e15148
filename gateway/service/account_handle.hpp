#pragma once
// The address of an account.

#include "gateway/service/account_input.hpp"

namespace signet::gateway {

/// Only the supervisor of the accounts uses it.
struct account_lifetime {
  std::weak_ptr<void> last_actor; ///< its running jobs hold it too
  bool has_started = false;
};

/// How other threads and actors reach an account, across restarts of its actor. Thread-safe.
class account_handle {
public:
  account_handle(account_config_ptr config, std::shared_ptr<account_lifetime> of)
      : lifetime{std::move(of)}, config_{std::move(config)} {}

  /// Null once the account has been removed.
  account_config_ptr config() const { return config_.load(); }
  void set_config(account_config_ptr config) { config_ = std::move(config); }

  /// Inputs arrive in the order in which they were posted. Those that reach an actor as it fails are lost.
  void post(account_input what);
  /// `send` is null while there is no actor. Inputs then wait for the next one.
  void set_actor(std::function<void(account_input)> send);

  const std::shared_ptr<account_lifetime> lifetime;
  const std::uint64_t number = ++last_number; ///< distinguishes the handles of one name
  std::atomic<std::size_t> http_requests{0};
  std::atomic<std::uint64_t> actors_ended{0}; ///< a new actor does not know the requests of the last one

private:
  static inline std::atomic<std::uint64_t> last_number{0};
  std::atomic<account_config_ptr> config_;
  std::mutex mutex_;
  std::function<void(account_input)> send_;
  std::vector<account_input> waiting_;
};
using account_handle_ptr = std::shared_ptr<account_handle>;

} // namespace signet::gateway
