#pragma once
// The messages of an identity that were erased: HOME/identities/NAME/unsent/LINK, an empty file for each.
//
// A home sends its newest messages again if a restore has lost them. The cluster recognises an erased one by its link,
// so it must never get another number, which would change that link.

#include "clients/cpp/client.hpp"

namespace signet::client_core {

/// Without a link: the message that this home has sent to this log index, if there is just one.
status note_unsent(const own_identity& who, const std::optional<link>& message, log_index index);
/// Notes those of these messages that the cluster knows as erased, by another device or by their recipient.
status note_erased_elsewhere(const own_identity& who, client& node, std::span<const lane_file::pending> messages);
bool is_unsent(const own_identity& who, const link& message);

} // namespace signet::client_core
