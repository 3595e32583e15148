#pragma once
// Finds the line of a bot's own code in a stack trace of the Python or TypeScript SDK.

#include "messages/admin/invocations.hpp"

namespace signet {

admin::invocations::failure describe_bot_failure(const std::string& error, const std::string& trace);

} // namespace signet
