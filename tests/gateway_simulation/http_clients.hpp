#pragma once
// The inputs that HTTP requests give an account.

#include "tests/gateway_simulation/gateway_process.hpp"

namespace signet::gateway::simulation {

/// Posts with an idempotency key, and repeats the request until it has an outcome.
void post_until_answered(surroundings& world, const account_config_ptr& from, const permalink& to,
                         const std::string& payload);
/// Reads and acknowledges a page of the inbox every few seconds, for ever.
void poll_inbox(surroundings& world, const std::string& account);

} // namespace signet::gateway::simulation
