#pragma once
// Requests to delete the contents of messages.

#include "clients/cpp/client.hpp"

namespace signet::client_core {

/// `pruned`: the nodes had deleted even the record of the message, so its recipient may have read it.
enum class erasure_outcome : std::uint8_t { erased, pruned };

/// Erases a message to this identity, or one of its own that nobody has acknowledged. `which` may be left out if the
/// log entry holds one message. Afterwards call note_unsent(). Errors: acknowledged, not_found, unknown_outcome.
result<erasure_outcome> erase_message(client& node, log_index index, const std::optional<link>& which);
/// Erases the inbox up to this position or its end.
result<erasure_outcome> empty_inbox(client& node, inbox_position up_to);

} // namespace signet::client_core
