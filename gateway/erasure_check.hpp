#pragma once
// Makes erasure in the cluster reach the gateway's store. A node tells nobody of an erasure, but an erased person is
// unknown to others and banned to themselves. A person who is newer than a restored backup is unknown too, but then the
// cluster has no message to them.

#include "gateway/service/account_directory.hpp"
#include "gateway/store/stored_lane.hpp"

namespace signet::gateway {

/// Its functions block. One thread at a time.
class erasure_check {
public:
  erasure_check(services& shared, account_directory& accounts) : shared_{shared}, accounts_{accounts} {}

  /// Erases the copies that concern erased recipients and subjects, and retires the erased accounts.
  status run(client_core::client& node);
  /// For a banned account while no other one can log in, so that nobody can ask whether it was erased.
  void erase_copies_of(const account_config& banned);

private:
  status erase_subjects(client_core::client& node, const std::vector<account_config_ptr>& accounts);
  void erase_recipients(const std::vector<lane_address>& to_unknown, const std::vector<account_config_ptr>& accounts);
  void retire_erased(const std::vector<account_config_ptr>& unknown);

  services& shared_;
  account_directory& accounts_;
  std::array<std::uint64_t, 2> erasures_seen_{}; // by the last two checks
  std::set<account_id> not_banned_;              // unknown for another reason, such as a restore of the cluster
  std::set<bytes> rolled_back_;                  // the keys of the lanes whose recipient a restore has made unknown
};

} // namespace signet::gateway
