#pragma once
// A signed batch for a stock MQTT client to publish.
//
// The signer sees no receipts, so an earlier batch may never have arrived. Each batch therefore begins with the earlier
// messages that the node is not known to have; a node that has them answers `duplicate`.

#include "clients/cpp/lane_signing.hpp"

namespace signet::client_core {

/// Saves the lane only if the new messages fit into one batch. The caller holds the lock of the identity's lanes.
/// The node of `options` is asked for the recipient's keys and for the end of the lane. If it cannot be reached, only
/// plaintext can be exported: with privacy off, or to a bot that this home knows. `privacy` is as for choose_readers().
result<built_batch> export_batch(const own_lane& place, std::span<const unsigned_message> messages,
                                 const std::string& privacy, const client_options& options,
                                 const warning_handler& warn);

} // namespace signet::client_core
