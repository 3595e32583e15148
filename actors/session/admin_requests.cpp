// Handles the topic `admin` (docs/protocol.md, 25). A request and its answer may each take several packets.
#include "actors/requests/remote_command.hpp"
#include "actors/session/request_context.hpp"
#include "messages/admin/endpoint.hpp"
#include "storage/views/watchers.hpp"

#include <caf/send.hpp>

namespace signet {

/// The session owns it, except while `is_running`.
struct admin_exchange {
  std::string request{}, answer{};
  bool is_refused = false, is_answered = false;
  std::atomic<bool> is_running{false};
};

namespace {

constexpr std::size_t admin_request_bytes_max = 1U << 20, admin_head_bytes_max = 128;

void send_answer_part(const client_request& request, const admin_exchange& of, std::uint64_t offset) {
  const auto rest = as_bytes(of.answer).subspan(std::min<std::size_t>(offset, of.answer.size()));
  const auto room = request.answer_bytes_max - std::min(request.answer_bytes_max, admin_head_bytes_max);
  request.answer({{"size", of.answer.size()}, {"refused", of.is_refused}}, rest.first(std::min(rest.size(), room)));
}

/// The service checks each request again. This keeps others from filling its queue and this session's memory.
bool admit_grantee(request_context& context, const client_request& request) {
  const auto is_valid = [now = context.services.clock->wall()](const auto& each) {
    return each.second.standing.ends > now;
  };
  if (context.services.commands &&
      std::ranges::any_of(storage::read_bot_grants(context.services.disk->read(), request.who), is_valid))
    return context.admit(context.lookups, request);
  if (!context.admit(context.admin_refusals, request))
    return false;
  caf::anon_send(
      context.services.security,
      security_event_seen{
          std::string{name(security_kind::permission_denied)}, to_bytes(request.who.view()), {}, "no_grant", {}});
  request.refuse({ec::not_authorized, "this identity has no grant for any bot, or it has expired or was revoked"});
  return false;
}

} // namespace

void handle_admin_request(request_context& context, const client_request& request) {
  if (!admit_grantee(context, request))
    return;
  auto& exchange = context.admin;
  if (exchange && exchange->is_running)
    return request.refuse({ec::overloaded, "a connection runs one command at a time"});
  if (request.has("offset"))
    return exchange ? send_answer_part(request, *exchange, request.number("offset")) : request.answer(ec::not_found);
  std::string path{json_fields::text(request.fields, "path")};
  if (!exchange || exchange->is_answered)
    exchange = std::make_shared<admin_exchange>();
  if (exchange->request.size() + request.data.size() > admin_request_bytes_max) {
    exchange.reset();
    return request.answer(ec::too_large);
  }
  exchange->request += as_text(request.data);
  if (request.has("more"))
    return request.answer();
  exchange->is_running = exchange->is_answered = true;
  context.services.commands->ask(
      {request.who, std::move(path), std::move(exchange->request)}, [request, exchange](result<std::string> done) {
        exchange->is_refused = !done;
        exchange->answer = done ? std::move(*done) : to_json_text(admin::refusal_of(done.error()));
        exchange->is_running = false;
        send_answer_part(request, *exchange, 0);
      });
}

} // namespace signet
