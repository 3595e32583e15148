// /v1/actors/{bot}/{kind}/{key} and the paths below it, GET /v1/queries/{bot}/{kind}/{key}/{name} and POST
// /hooks/{account}/{secret}
#include "clients/cpp/queries.hpp"
#include "gateway/accounts/credentials.hpp"
#include "gateway/http/actor_call.hpp"
#include "gateway/http/open_requests.hpp"
#include "messages/entries/subjects.hpp"
#include "messages/util/actor_keys.hpp"

namespace signet::gateway {
namespace {

result<actor_call> find_addressed_actor(const exchange& at, std::string type) {
  const auto& path = at.request.path;
  if (path[3].find('/') != std::string::npos)
    return fail(ec::configuration, "the name of a kind cannot contain a slash");
  return at.shared.names.find_recipient(*at.user.config, path[2]).transform([&](const permalink& bot) {
    return actor_call{bot, {{path[3] + "/" + encoded_key(path[4]), std::move(type)}}};
  });
}

void read_subject(const exchange& at, actor_request& into) {
  if (const std::string name{subject_header}; at.request.headers.contains(name))
    into.subject = at.request.header(name);
}

status add_idempotency_key(const exchange& at, actor_call& to) {
  if (!at.request.headers.contains("idempotency-key"))
    return {};
  return parse_idempotency_key(at.request.header("idempotency-key")).transform([&](const std::string& key) {
    const auto& account = *at.user.config;
    auto fingerprint = keyed_hash(account, "actor request",
                                  {as_text(to.bot.view()), to.request.actor, to.request.type, to.request.body});
    if (to.request.subject)
      fingerprint = keyed_hash(account, "request of a subject", {as_text(fingerprint.view()), *to.request.subject});
    to.key = idempotency_key(account, key, fingerprint);
    to.request.key =
        to_hex(keyed_hash(account, "key of a request", {as_text(fingerprint.view()), key}).view().first(16));
  });
}

actor_outcome outcome_of_reply(const client_core::query_reply& reply) {
  using kind = client_core::query_reply::kind;
  if (reply.how == kind::answered)
    return {actor_outcome::kind::answered, reply.text, reply.type != "text"};
  return {reply.how == kind::refused ? actor_outcome::kind::refused : actor_outcome::kind::failed, reply.text};
}

outcome_responder respond_as_request(const exchange& at, const permalink& bot) {
  return [&at, bot](const send_answer& answer, const actor_outcome& outcome) {
    return outcome.how < actor_outcome::kind::refused ? respond_accepted(at, bot, answer)
                                                      : respond_with_outcome(at, outcome, answer.sent.link.hex());
  };
}

} // namespace

status send_to_actor(const exchange& at, const std::string&) {
  const auto wait = at.request.allow_parameters({"type", "wait"}).and_then([&] { return at.wait_time(); });
  auto call = wait.and_then([&](auto) {
    return find_addressed_actor(at, at.request.query.contains("type") ? at.request.parameter("type") : "text");
  });
  if (!call)
    return std::unexpected(call.error());
  call->request.confirm = at.request.query.contains("wait");
  if (call->request.confirm) // status 200 then always means that the handler has replied
    call->wait = std::max<std::chrono::seconds>(*wait, std::chrono::seconds{1});
  call->is_kept_open = call->request.confirm;
  read_subject(at, call->request);
  return read_actor_request(at, call->request)
      .and_then([&] { return add_idempotency_key(at, *call); })
      .and_then([&] { return check_open_to_clients(at, *call); })
      .and_then([&] { return call_actor(at, *call, respond_as_request(at, call->bot)); });
}

status fetch_request(const exchange& at, const std::string& id) {
  const auto wait = at.request.allow_parameters({"wait"}).and_then([&] { return at.wait_time(); });
  auto call = wait.and_then([&](auto) { return find_addressed_actor(at, ""); });
  const auto key = call.and_then([&](const actor_call& to) { return find_request(at, to, id); });
  if (!key)
    return std::unexpected(key.error());
  call->key = *key;
  call->wait = std::max<std::chrono::seconds>(*wait, std::chrono::seconds{1}); // the inbox must be read
  return await_actor(at, *call, respond_as_request(at, call->bot));
}

status cancel_request(const exchange& at, const std::string& action) {
  if (action != "cancel")
    return fail(ec::not_found, "there is no such path; GET /openapi.json describes them all");
  const auto& id = at.request.path[5];
  auto call = at.request.allow_parameters({}).and_then([&] { return find_addressed_actor(at, ""); });
  if (const auto key = call.and_then([&](const actor_call& to) { return find_request(at, to, id); }); !key)
    return std::unexpected(key.error());
  call->request.cancel = id;
  return call_actor(at, *call, [&](const send_answer&, const actor_outcome&) { return respond_with_outcome(at, {}); });
}

status query_actor(const exchange& at, const std::string& name) {
  auto call = at.request.allow_parameters({"text"}).and_then([&] { return find_addressed_actor(at, name); });
  if (!call)
    return std::unexpected(call.error());
  read_subject(at, call->request);
  const auto text = at.request.parameter("text");
  const auto& actor = call->request.actor;
  result<client_core::query_reply> reply;
  const auto ask = [&](client_core::client& node) {
    reply = client_core::query_bot(node, call->bot, name, text, actor, call->request.subject);
    return is_answer_of_node(reply) ? status{} : std::unexpected(reply.error());
  };
  return check_actor_request(call->request)
      .and_then([&] { return client_core::validate_query(name, text, actor); })
      .and_then([&] { return check_open_to_clients(at, *call, false); })
      .and_then([&] {
        return at.shared.lookups.run(*at.user.config, ask)
            .and_then([&] { return reply; })
            .transform_error(lookup_failure);
      })
      .transform([&](const client_core::query_reply& answer) { respond_with_outcome(at, outcome_of_reply(answer)); });
}

status take_hook(const exchange& at, const std::string& secret) {
  // Slack allows 3 s for the response, and other providers more.
  constexpr std::chrono::seconds wait{2};
  const auto& hook = *find_hook(*at.user.config, secret);
  const auto bot = at.shared.names.find_recipient(*at.user.config, hook.bot);
  if (!bot)
    return std::unexpected(bot.error());
  actor_call call{*bot, {{.actor = encoded_key(hook.actor), .type = hook.type, .confirm = true}}, wait};
  for (const auto& name : hook.headers)
    if (at.request.headers.contains(name))
      call.request.headers[name] = at.request.header(name);
  call.request.headers[std::string{hook_header}] = "true";
  if (!at.request.raw_query.empty())
    call.request.headers[std::string{query_header}] = at.request.raw_query;
  if (at.request.method == "GET")
    call.request.headers[std::string{method_header}] = "GET";
  return check_open_to_clients(at, call).and_then([&] { return read_hook_request(at, call); }).and_then([&] {
    return call_actor(at, call, [&](const send_answer& answer, const actor_outcome& outcome) {
      return respond_with_outcome(at, outcome, answer.sent.link.hex());
    });
  });
}

} // namespace signet::gateway
