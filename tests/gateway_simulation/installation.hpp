#pragma once
// A gateway's home with three accounts, and what an operator or a disk can do to it. `source` sends to `sink`, which
// clients read, and to `hook`, which has a webhook.

#include "tests/gateway_simulation/gateway_process.hpp"
#include "tests/support/scratch_directory.hpp"

namespace signet::gateway::simulation {

class installation {
public:
  explicit installation(model_cluster& cluster);

  const node_access& access() const { return access_; }
  const std::vector<account_config_ptr>& accounts() const { return accounts_; }

  /// The gateway must be down for the rest.
  /// As from a backup: without the store and the read histories. An old backup also lacks the readers' keys.
  void restore(bool is_old);
  /// As on another machine of a replicated gateway.
  void forget_histories();
  /// A newer backup is restored too. Returns whether any key was missing.
  bool return_keys();
  void damage_row();

private:
  void announce_keys();

  model_cluster& cluster_;
  const testing::scratch_directory directory_{std::filesystem::is_directory("/dev/shm") ? "/dev/shm" : nullptr};
  node_access access_{gateway_home{directory_.path()}, {"mqtt://first", "mqtt://second"}, {}};
  std::vector<account_config_ptr> accounts_;
  std::vector<std::filesystem::path> missing_keys_;
};

} // namespace signet::gateway::simulation
