#pragma once
// A private message that has waited in a lane is encrypted again if its readers have changed (docs/protocol.md, 16.3).
//
// The cluster may still accept the bytes that were sent before. Every earlier version is kept in lane_file::refused,
// oldest first, and takes its place again if the end of the lane proves that it was accepted.

#include "clients/cpp/lane_signing.hpp"

namespace signet::client_core {

/// The present readers, if a waiting message is encrypted to others and can be encrypted again. Otherwise empty.
result<std::vector<encryption_key>> find_changed_readers(const lane_file& lane, const own_lane& of, client& node,
                                                         const warning_handler& warn);

/// Whether a waiting message is the first refused one, encrypted again.
bool is_renewed(const lane_file& lane, const own_lane& of);

/// Moves the waiting messages from the first private one on behind their earlier versions, and returns them.
std::vector<lane_file::pending> set_aside_outdated(lane_file& lane, const own_lane& of);

/// The earlier versions that a lane with this end holds, in their order.
std::vector<lane_file::pending> find_accepted_versions(const lane_file& lane, const lane_tail& end);

} // namespace signet::client_core
