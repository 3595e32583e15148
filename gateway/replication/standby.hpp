#pragma once
// The standby's side of the lease (storage/views/gateway_state.hpp). It has no thread.

#include "gateway/replication/cluster_replica.hpp"

namespace signet::gateway {

/// Takes the lease from whoever has it in `seen`. With a challenge, only if that is still open.
result<std::shared_ptr<cluster_replica>> claim_lease(state_link& link, const row_codec& codec,
                                                     const std::string& holder, const admin::gateway_status& seen,
                                                     std::uint64_t challenge = 0);

class standby {
public:
  /// `own` names this process as a holder. No other running process may have that name.
  standby(state_link& link, const row_codec& codec, std::string own)
      : link_{link}, codec_{codec}, own_{std::move(own)} {}

  /// Call it several times a second with a fresh status. Null: another process still has the lease.
  /// `holder_responds` says whether that process was reached.
  std::shared_ptr<cluster_replica> step(const admin::gateway_status& now, bool holder_responds);

private:
  state_link& link_;
  const row_codec& codec_;
  const std::string own_;
  std::uint64_t challenge_ = 0;
  client_core::deadline claim_at_{}, challenge_at_{};
};

} // namespace signet::gateway
