// Handles the topic `push`: the Web Push subscription of a device (docs/protocol.md, 23).

#include "actors/push/push_service.hpp"
#include "actors/session/request_context.hpp"
#include "storage/views/push_subscriptions.hpp"

namespace signet {
namespace {

/// A client repeats its subscription on every connection. That costs a log entry only once in this time.
constexpr std::uint64_t push_renewal_ms = 86'400'000;

std::optional<storage::push_row> find_own_subscription(const request_context& context, const client_request& request) {
  return storage::get<storage::table::push_subscriptions>(context.services.disk->read(), {request.who, request.device});
}

void subscribe_to_push(request_context& context, const client_request& request, const push_keys& keys) {
  const push_subscription wanted{std::string{json_fields::text(request.fields, "endpoint")},
                                 request.octets("p256dh", push_subscription::key_bytes),
                                 request.octets("auth", push_subscription::auth_bytes)};
  if (wanted.endpoint.size() > push_subscription::endpoint_bytes_max || !wanted.has_valid_keys())
    return request.answer(ec::malformed);
  if (!context.services.push->allows_endpoint(wanted.endpoint))
    return request.answer(ec::not_authorized);
  const auto current = find_own_subscription(context, request);
  const wall_ms recent{value(context.services.clock->wall()) + storage::push_subscription_ttl_ms - push_renewal_ms};
  if (current && current->expires > recent && keys.decrypt(request.device, current->secret) == wanted)
    return request.answer();
  context.propose(push_changed_entry({request.who, request.device, true,
                                      keys.encrypt(request.device, wanted, *context.services.random)}),
                  request);
}

} // namespace

void handle_push_request(request_context& context, const client_request& request) {
  if (!context.admit(context.push_changes, request))
    return;
  if (request.has("unsubscribe"))
    return find_own_subscription(context, request)
               ? context.propose(push_changed_entry({request.who, request.device}), request)
               : request.answer();
  const auto& push = context.services.push;
  if (!push || !push->is_enabled())
    return request.answer(request.has("endpoint") ? ec::not_authorized : ec::ok);
  const auto* keys = push->keys();
  if (keys == nullptr)
    return request.answer(ec::not_found);
  if (request.has("endpoint"))
    return subscribe_to_push(context, request, *keys);
  request.answer({{"key", to_base64url(keys->vapid.public_point())}});
}

} // namespace signet
