#pragma once
// Finds the messages that an account signed before a key rotation, and that a restore of the cluster has lost. They
// cannot be sent again, because their key is revoked.

#include "gateway/store/stored_lane.hpp"

namespace signet::gateway {

/// Where the lanes of a key of the account to at most 100 recipients end.
result<std::map<permalink, lane_number>> ask_lane_ends(client_core::client& node, const public_key& signer,
                                                       std::span<const permalink> recipients);
/// Logs cluster_lost_messages once for each such lane. It blocks.
status report_losses_of_earlier_keys(store& in, const account_config& account, client_core::client& node);

} // namespace signet::gateway
