#include "gateway/http/actor_call.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/http/open_requests.hpp"
#include "gateway/http/request_body.hpp"
#include "messages/entries/turn_span.hpp"
#include "messages/util/base64.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {
namespace {

struct reply_fields {
  std::string id{}, type{}, text{}, base64{};
  SIGNET_JSON_FIELDS(id, type, text, base64)
};
struct refusal_fields {
  std::string sentence{};
  SIGNET_JSON_FIELDS(sentence)
};

actor_outcome outcome_of_answer(std::string_view type, std::string body) {
  using enum actor_outcome::kind;
  if (type.empty())
    return {};
  if (type == refusal_type || type == failure_type)
    return {type == refusal_type ? refused : failed, read_json<refusal_fields>(parse_json(body)).sentence};
  return {answered, std::move(body), type != "text"};
}

actor_outcome outcome_in(const send_answer& answer) {
  if (const auto& fresh = answer.fresh; fresh && fresh->message.unreadable.empty() && in({}) < fresh->expires)
    return outcome_of_answer(fresh->message.type, fresh->message.body);
  const auto reply = read_json<reply_fields>(parse_json(answer.sent.reply));
  return outcome_of_answer(reply.type, reply.text + std::string{as_text(from_base64(reply.base64).value_or(bytes{}))});
}

/// W3C Trace Context: a long list loses its last members, and an invalid one does not fail the request.
std::optional<std::string> passable_tracestate(std::string text) {
  if (text.size() > tracestate_bytes_max)
    text.resize(text.rfind(',', tracestate_bytes_max) == std::string::npos ? 0 : text.rfind(',', tracestate_bytes_max));
  std::ranges::replace(text, '\t', ' ');
  const bool is_valid = !text.empty() && std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
  return is_valid ? std::optional{text} : std::nullopt;
}

/// A reply that was stored when it arrived may still be in the inbox.
void acknowledge_stored_reply(const exchange& at, const send_answer& answer) {
  if (const auto id = parse_message_id(read_json<reply_fields>(parse_json(answer.sent.reply)).id))
    at.post(input::messages_acknowledged{{*id}, std::make_shared<handoff<status>>(), true});
}

void respond_to_call(const exchange& at, const send_answer& answer, const outcome_responder& respond) {
  const bool is_stored_reply_wanted = !answer.fresh && !answer.sent.reply.empty() && at.is_wanted();
  respond_with_reply(at, answer, [&] {
    const bool is_taken = respond(answer, outcome_in(answer));
    if (is_taken && is_stored_reply_wanted)
      acknowledge_stored_reply(at, answer);
    return is_taken;
  });
}

status check_not_encoded(const exchange& at) {
  const auto coding = ascii_lowercase(at.request.header("content-encoding"));
  if (coding.empty() || coding == "identity")
    return {};
  return fail(ec::configuration, "a request to an actor cannot carry a Content-Encoding; send the body uncompressed");
}

status complete_request(const exchange& at, actor_request& into) {
  if (const auto trace = parse_traceparent(at.request.header("traceparent"))) {
    into.traceparent = to_traceparent(*trace);
    into.tracestate = passable_tracestate(at.request.header("tracestate"));
  }
  return check_actor_request(into);
}

} // namespace

status read_hook_request(const exchange& at, actor_call& into) {
  auto room = actor_request_bytes_max;
  for (const auto& [name, text] : into.request.headers)
    room -= std::min(room, name.size() + text.size());
  auto body = check_not_encoded(at).and_then([&] { return complete_request(at, into.request); }).and_then([&] {
    return request_body::read_for_actor(at, room);
  });
  return body.and_then([&](request_body& read) { return read.put_into(into.request, at); })
      .transform([&](const digest& file) { into.body_file = file; });
}

status read_actor_request(const exchange& at, actor_request& into) {
  if (auto checked = check_not_encoded(at); !checked)
    return checked;
  while (into.body.size() <= actor_request_bytes_max) {
    const auto part = at.connection.read_body();
    if (!part)
      return std::unexpected(part.error());
    if (part->empty())
      break;
    into.body += as_text(*part);
  }
  return complete_request(at, into);
}

error lookup_failure(const error& cause) {
  constexpr std::array decided{ec::not_found, ec::not_authorized, ec::overloaded, ec::rate_limited};
  const bool is_decided = std::ranges::count(decided, cause.code) > 0 && !client_core::is_login_denied(cause);
  return is_decided ? cause : cluster_unavailable(cause);
}

status check_open_to_clients(const exchange& at, const actor_call& call, bool is_type) {
  const auto kind = call.request.actor.substr(0, call.request.actor.find('/'));
  const actor_entry_point target{call.bot, kind, call.request.type, is_type};
  auto& lookups = at.shared.lookups;
  // The error of the check would say that nothing was sent, which is not true of a repeat.
  if (lookups.was_open(*at.user.config, target) || (call.key && is_key_known(at, call.key->name)))
    return {};
  return lookups.check_open(*at.user.config, target).transform_error(lookup_failure);
}

status call_actor(const exchange& at, const actor_call& call, const outcome_responder& respond) {
  const auto pending = std::make_shared<pending_send>();
  const posted_at_exit finish{at, input::send_ended{pending}};
  auto message = submission_of(call.bot, call.request);
  message.message.file = call.body_file;
  at.post(input::send_submitted{pending, std::move(message), call.key, call.wait.count() > 0});
  return await_outcome(at, pending).transform([&](send_outcome sent) {
    if (call.is_kept_open && sent.is_repeat && sent.reply.empty())
      sent.reply = share_late_reply(at, call, sent.link);
    const auto answer = await_reply(at, *pending, std::move(sent), call.key, call.wait);
    if (answer.has_waited && answer.sent.reply.empty())
      remember_request(at, call, answer.sent, *pending);
    respond_to_call(at, answer, respond);
  });
}

status await_actor(const exchange& at, const actor_call& call, const outcome_responder& respond) {
  const auto pending = std::make_shared<pending_send>();
  const posted_at_exit finish{at, input::send_ended{pending}};
  at.post(input::reply_awaited{pending, call.bot});
  at.post(input::send_repeated{pending, call.key.value()});
  const auto is_known = pending->is_key_known.take(in(cluster_timeout), [&] { return at.is_wanted(); });
  if (!is_known)
    return fail(ec::unavailable, "the account cannot be used now; try again later");
  if (!*is_known)
    return fail(ec::not_found, "this request has expired");
  return await_answer(at, pending, call.key, call.wait).transform([&](send_answer answer) {
    answer.sent.is_repeat = false;
    respond_to_call(at, answer, respond);
  });
}

bool respond_with_outcome(const exchange& at, const actor_outcome& outcome, const std::string& id) {
  using enum actor_outcome::kind;
  if (outcome.how == unknown || outcome.how == answered)
    return at.connection.respond(outcome.how == unknown ? 202 : 200,
                                 {{"Content-Type", outcome.is_json ? "application/json" : "text/plain; charset=utf-8"}},
                                 outcome.body);
  const bool is_refusal = outcome.how == refused;
  const unsigned code = is_refusal ? 422 : 500;
  nlohmann::json problem{{"type", "about:blank"},
                         {"title", is_refusal ? "Unprocessable Entity" : "Internal Server Error"},
                         {"status", code},
                         {"detail", outcome.body},
                         {"code", is_refusal ? "refused" : "handler_failed"}};
  if (!id.empty())
    problem["id"] = id;
  return at.connection.respond(code, {{"Content-Type", "application/problem+json"}}, problem.dump() + "\n");
}

} // namespace signet::gateway
