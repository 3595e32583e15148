#pragma once
// After a restore of the gateway or of the cluster, the cluster may announce no encryption key for an account, or one
// that the gateway lacks. An active account corrects that when it connects. This does it for idle accounts.

#include "gateway/service/account_directory.hpp"

namespace signet::gateway {

class key_check {
public:
  explicit key_check(const node_access& access) : access_{access} {}

  /// Call it for each new connection, since either restore causes one.
  void begin(std::vector<account_handle_ptr> accounts) { unchecked_ = std::move(accounts); }
  /// Checks a bounded number of accounts. Call it about once a second.
  status step(client_core::client& node);

private:
  const node_access& access_;
  std::vector<account_handle_ptr> unchecked_;
  deadline next_login_{};
};

} // namespace signet::gateway
