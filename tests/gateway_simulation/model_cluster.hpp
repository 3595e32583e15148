#pragma once
// The replicated state of a cluster, as far as a gateway can see it. tests/simulation tests the real one.

#include "clients/cpp/encryption_keys.hpp"
#include "messages/envelope/receipt.hpp"
#include "tests/gateway_simulation/ledger.hpp"
#include "tests/gateway_simulation/model_lease.hpp"

namespace signet::gateway::simulation {

class model_connection;

struct model_cluster {
  struct inbox_entry {
    std::shared_ptr<const stored_batch> batch;
    std::uint32_t leaf = 0;
    log_index index{};
    wall_ms expires{};
    std::size_t message = 0; ///< in the ledger
  };
  struct person {
    std::optional<reader_record> announced;
    std::vector<inbox_entry> inbox;
    std::uint64_t cursor = 0;
  };
  /// What a backup holds.
  struct replicated_state {
    std::map<permalink, person> people;
    std::map<std::pair<public_key, permalink>, std::vector<link>> lanes;
    std::uint64_t index = 1, keys_changed_at = 0;
    model_lease lease;
  };

  model_cluster(event_loop& in, ledger& messages) : loop{in}, records{messages} {}
  /// Whether the cluster would accept a batch of the running gateway now.
  bool is_fence_met();
  receipt take_batch(bytes_view raw);
  nlohmann::json answer_readers(const permalink& who, const public_key& device, const nlohmann::json& request);
  /// It checks that a reader has processed every message up to there.
  void move_cursor(const permalink& who, std::uint64_t position);
  bool has_expired(const inbox_entry& entry, std::uint64_t margin_ms = 0) const;
  /// `silently`: the node hangs, and its connections stay open.
  void fail_connections(bool silently);
  void restore(const replicated_state& backup);

  event_loop& loop;
  ledger& records;
  const cluster_id id = random_id<cluster_id>(system_random());
  const signing_key node_key = signing_key::generate(system_random());
  std::map<permalink, client_core::own_identity> identities;
  replicated_state state;
  std::map<int, model_connection*> connections; ///< by socket
  std::shared_ptr<model_link> gateway;          ///< of the running gateway, if it is replicated
  int last_socket = 0;
  std::uint32_t packet_bytes_max = 1 << 20;
  deadline away_until{}, over_quota_until{};

private:
  outcome take_message(const std::shared_ptr<const stored_batch>& batch, std::uint32_t leaf);
  std::string payload_of(const message_view& message, const public_key& signer);

  std::map<permalink, std::vector<encryption_secret>> secrets_; // every key that was ever announced
  wall_ms restored_at_{};
};

} // namespace signet::gateway::simulation
