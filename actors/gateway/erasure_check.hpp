#pragma once
// Makes erasure in the cluster reach the gateway's store. A node tells nobody of an erasure, but an erased person is
// unknown to others and banned to themselves.

#include "actors/gateway/broker/account_directory.hpp"

namespace signet::gateway {

/// Its functions block. One thread at a time.
class erasure_check {
public:
  erasure_check(services& shared, account_directory& accounts) : shared_{shared}, accounts_{accounts} {}

  /// Erases the copies that concern unknown recipients, and retires the erased accounts.
  status run(client_core::client& node);
  /// For a banned account while no other one can log in, so that nobody can ask whether it was erased.
  void erase_copies_of(const account_config& banned);

private:
  void retire_erased(const std::vector<account_config_ptr>& unknown);

  services& shared_;
  account_directory& accounts_;
  std::set<account_id> not_banned_; // unknown for another reason, such as a restore of the cluster
};

} // namespace signet::gateway
