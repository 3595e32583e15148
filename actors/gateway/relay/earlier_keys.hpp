#pragma once
// Finds the messages that an account signed before a key rotation, and that a restore of the cluster has lost. They
// cannot be sent again, because their key is revoked.

#include "actors/gateway/relay/stored_lane.hpp"

namespace signet::gateway {

/// Logs cluster_lost_messages once for each such lane. It blocks.
status report_losses_of_earlier_keys(store& in, const account_config& account, client_core::client& node);

} // namespace signet::gateway
