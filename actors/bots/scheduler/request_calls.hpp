#pragma once
// Finds the call into which a client's request was turned. No index is needed, because the trace of that call begins
// with the link of the request.

#include "actors/bots/scheduler/conversation_queue.hpp"

namespace signet {

/// Its number. Nothing: it has ended or is a dead letter, or `client` has not sent it to this actor.
std::optional<std::uint64_t> find_call_of_request(scheduler_context& context, const conversation_queue& queue,
                                                  const permalink& client, const permalink& actor, const link& request);

} // namespace signet
