// Stored data: below level 3, a deleted message counted for the inbox quota until its reader passed it.
#pragma once

#include "storage/views/applying.hpp"

namespace signet::storage {

/// Releases the quota of the unread messages that entries before this one have deleted. Called once, when the level is
/// raised.
void release_earlier_deletions(applying& at);

} // namespace signet::storage
