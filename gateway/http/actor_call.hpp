#pragma once
// A request to an actor, as the routes for actors, hooks and callbacks make it.

#include "gateway/http/sending.hpp"
#include "messages/entries/actor_request.hpp"

namespace signet::gateway {

struct actor_call {
  permalink bot;
  actor_request request;
  std::chrono::seconds wait{};
  std::optional<deduplication_key> key{};
  bool is_kept_open = false; ///< after status 202, the sender can ask for it by its id
  digest body_file{};        ///< zero: the request holds its body
};

struct actor_outcome {
  enum class kind : std::uint8_t { unknown, answered, refused, failed };
  kind how = kind::unknown;
  std::string body{}; ///< the answer, or the sentence of a refusal or failure
  bool is_json = false;
};

/// Reads the body into the request, and checks all of that.
status read_actor_request(const exchange& at, actor_request& into);
/// The same, but a large body is uploaded as a file.
status read_hook_request(const exchange& at, actor_call& into);
/// Fails unless the call is a repeat, or the kind opens its type to the account. Without `is_type`, that names a query.
status check_open_to_clients(const exchange& at, const actor_call& call, bool is_type = true);
/// The error for HTTP after a failure of the lookup_pool.
error lookup_failure(const error& cause);
/// Returns whether the client has taken the response.
using outcome_responder = std::function<bool(const send_answer&, const actor_outcome&)>;
/// Sends the request.
status call_actor(const exchange& at, const actor_call& call, const outcome_responder& respond);
/// Waits for the outcome of the earlier request that is stored under `call.key`.
status await_actor(const exchange& at, const actor_call& call, const outcome_responder& respond);
/// An answer as the body, a refusal as 422, and a failure as 500. `id` names the request's message, and may be empty.
bool respond_with_outcome(const exchange& at, const actor_outcome& outcome, const std::string& id = {});

} // namespace signet::gateway
