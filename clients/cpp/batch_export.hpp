#pragma once
// A signed batch for a stock MQTT client to publish.
//
// The signer sees no receipts, so an earlier batch may never have arrived. Each batch therefore begins with the earlier
// messages that the node is not known to have; a node that has them answers `duplicate`.

#include "clients/cpp/lane_signing.hpp"

namespace signet::client_core {

/// Saves the lane only if the new messages fit into one batch. The caller holds the lock of the identity's lanes.
/// The node of `options` is asked where the lane ends, if it can be reached.
result<built_batch> export_batch(const own_lane& place, std::span<const unsigned_message> messages,
                                 const client_options& options, const warning_handler& warn);

} // namespace signet::client_core
