// Handles the topics `actor`, which tells whether a request would be passed on, and `progress` (docs/protocol.md, 22).
#include "actors/requests/client_access.hpp"
#include "actors/session/request_context.hpp"
#include "messages/entries/actor_request.hpp"
#include "signet/turn_json.hpp"
#include "storage/views/invocation_states.hpp"
#include "storage/views/read.hpp"

namespace signet {
namespace {

bool is_callback_open(const storage::read_txn& txn, const permalink& bot, std::string_view token, wall_ms now) {
  using namespace storage;
  const auto callback = parse_callback_token(token);
  const auto timer =
      callback ? get<table::bot_timer_names>(txn, {bot, callback->actor, callback->timer.stored()}) : std::nullopt;
  if (!timer || timer->due <= now)
    return false;
  const auto invocation = read_invocation_status(txn, {bot, callback->actor}).wait.id;
  const auto payload = get<table::bot_timers>(txn, {bot, timer->due, callback->actor, callback->timer.stored()});
  return payload && find_callback_type(payload->raw, invocation);
}

} // namespace

void handle_actor_request(request_context& context, const client_request& request) {
  const auto bot = request.id<permalink>("bot");
  if (!context.admit(context.lookups, request))
    return;
  const auto txn = context.services.disk->read();
  if (request.has("callback")) {
    const auto token = json_fields::text(request.fields, "callback");
    return request.answer(is_callback_open(txn, bot, token, context.services.clock->wall()) ? ec::ok : ec::not_found);
  }
  const auto release = storage::find_release(txn, bot);
  if (!release)
    return request.refuse({ec::not_found, "the recipient is not a deployed bot"});
  const auto allowed = check_client_access(
      txn, bot, bots::read_manifest(release->manifest), request.who,
      {json_fields::text(request.fields, "kind"), json_fields::text(request.fields, "name"), request.has("is_type")});
  allowed ? request.answer() : request.refuse(allowed.error());
}

void handle_progress_request(request_context& context, const client_request& request) {
  if (context.admit(context.lookups, request))
    request.refuse({ec::not_authorized, "only the steps of bots send progress"});
}

} // namespace signet
