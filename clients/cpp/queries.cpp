#include "clients/cpp/queries.hpp"

#include "clients/cpp/failover_connection.hpp"
#include "messages/envelope/canonical.hpp"

namespace signet::client_core {
namespace {

/// A request is limited to 16 KiB of JSON, which includes the name of the query and of the actor.
constexpr std::size_t query_json_bytes_max = 16'000;

} // namespace

status validate_query(const std::string& name, const std::string& text, const std::string& actor) {
  for (const auto* each : {&name, &text, &actor})
    if (!is_clean_text(as_bytes(*each), SIZE_MAX))
      return fail(ec::configuration, "the name, text and actor of a query must be UTF-8 text");
  if (actor.starts_with("user/"))
    return fail(ec::configuration, "a client can query only its own conversation; to do so, name no actor");
  if (nlohmann::json::array({name, text, actor}).dump().size() > query_json_bytes_max)
    return fail(ec::too_large, "a query is limited to " + std::to_string(query_json_bytes_max) + " bytes as JSON");
  return {};
}

result<query_reply> query_bot(client& node, const permalink& bot, const std::string& name, const std::string& text,
                              const std::string& actor, const std::optional<std::string>& subject) {
  nlohmann::json request{{"bot", bot.hex()}, {"name", name}, {"text", text}};
  if (subject)
    request["subject"] = *subject;
  if (!actor.empty())
    request["actor"] = actor;
  const auto answer = node.ask_json("query", request);
  if (!answer && answer.error().code == ec::not_authorized)
    return fail_explained(ec::not_authorized, answer.error().context);
  if (!answer)
    return std::unexpected(answer.error());
  const auto& fields = answer->fields;
  const auto has_text = [&](const char* field) { return fields.contains(field) && fields[field].is_string(); };
  if (has_text("type") && has_text("text"))
    return query_reply{query_reply::kind::answered, fields["text"], fields["type"]};
  if (has_text("refusal"))
    return query_reply{query_reply::kind::refused, fields["refusal"]};
  if (fields.contains("failed"))
    return query_reply{query_reply::kind::failed, "the handler of the query has failed; the bot's log says why"};
  return fail(ec::malformed, "the node's answer to a query has no reply");
}

result<query_reply> query_bot(failover_connection& nodes, const permalink& bot, const std::string& name,
                              const std::string& text, const std::string& actor) {
  result<query_reply> reply;
  const auto asked = nodes.run([&](client& node) {
    reply = query_bot(node, bot, name, text, actor);
    // Any failure of this function closes the connection, which an unknown or forbidden query must not do.
    const bool is_decided = reply || reply.error().code == ec::not_found || reply.error().code == ec::not_authorized;
    return is_decided ? status{} : std::unexpected(reply.error());
  });
  return asked.and_then([&] { return reply; });
}

} // namespace signet::client_core
