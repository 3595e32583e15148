#pragma once
// A private message that has waited in a lane is encrypted again if its readers have changed (docs/protocol.md, 16.3).
//
// The cluster may still accept the bytes that were sent before. They are kept in lane_file::refused, and take their
// place again if the end of the lane proves that.

#include "clients/cpp/lane_signing.hpp"

namespace signet::client_core {

/// The present readers, if a waiting message is encrypted to others and can be encrypted again. Otherwise empty.
result<std::vector<reading_key>> find_changed_readers(const lane_file& lane, const own_lane& of, client& node,
                                                      const warning_handler& warn);

/// Whether the first waiting message is the first refused one, encrypted again.
bool is_renewed(const lane_file& lane, const own_lane& of);

} // namespace signet::client_core
