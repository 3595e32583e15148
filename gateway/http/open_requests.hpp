#pragma once
// Requests to actors that got status 202. Each is stored like an idempotency key, which later receives its reply.

#include "gateway/http/actor_call.hpp"

namespace signet::gateway {

/// Call it while the waiter of `pending` is still registered.
void remember_request(const exchange& at, const actor_call& call, const send_outcome& sent, pending_send& pending);
/// Its key, if the account has sent the request `id` to the actor of `call`. Otherwise not_found.
result<deduplication_key> find_request(const exchange& at, const actor_call& call, const std::string& id);
/// Gives the idempotency key of `call` the reply that was stored for the id of the same request, and returns it.
std::string share_late_reply(const exchange& at, const actor_call& call, const link& id);

} // namespace signet::gateway
