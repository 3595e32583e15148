#pragma once
// Stores the reply to a request that got status 202, so that it can be fetched after it has left the inbox.

#include "gateway/core/context.hpp"

namespace signet::gateway {

/// Call it with all messages that are read, after the consumers have had them. A request that is stored meanwhile then
/// gets its reply either from its waiter or from here.
/// Returns the replies to hooks and callbacks, which nobody will fetch.
std::vector<message_id> keep_late_replies(account_context& context, std::span<const received_ptr> messages);

} // namespace signet::gateway
