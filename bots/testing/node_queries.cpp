// Read-only queries in the test environment, from a test or from a handler.
#include "json_fields.hpp"
#include "node.hpp"

namespace signet::testing {

bots::turn_result node::query(const conversation& of, std::string_view name, std::string_view text,
                              const permalink& asker) {
  const auto& bot = *find_bot(of.bot);
  bots::turn_request request;
  request.bot = of.bot;
  request.user = of.user;
  request.now = wall_ms{now_ms_};
  request.seed = id_of("query ", std::to_string(now_ms_)).raw; // not drawn, so that a query changes no later turn
  request.state = of.state;
  request.cause = bots::actor_mail{.kind = bots::mail_kind::call,
                                   .about = erased_.contains(asker) ? permalink{} : asker,
                                   .type = "text",
                                   .body = to_bytes(as_bytes(text))};
  request.contract = bots::contract_of_journals;
  request.actor = of.actor;
  request.config = bot.config;
  request.query = name;
  bots::turn_result result;
  if (name.empty() || text.size() > bots::mail_bytes_max) {
    result.error = "its name is empty, or its text has more than " + std::to_string(bots::mail_bytes_max) + " bytes";
    return result;
  }
  do {
    result = bots::run_turn(*bot.program, request);
    if (result.read)
      result.error = read_rows(of, *result.read, request);
  } while (result.read && !result.error);
  if (!result.error && !bots::is_utf8(as_text(result.mail.at(0).body)))
    result.error = "its reply is not UTF-8 text";
  return result;
}

std::string node::reply_to_query(const conversation& of, std::string_view name, std::string_view text,
                                 const permalink& asker) {
  settle();
  const auto result = query(of, name, text, asker);
  if (result.error)
    throw failure{"the query \"" + std::string{name} + "\" of " + name_of(of.user) + " has failed: " + *result.error};
  const auto& reply = result.mail.at(0);
  if (reply.kind == bots::mail_kind::refusal)
    throw bots::call_failed{std::string{as_text(reply.body)}, false};
  return std::string{as_text(reply.body)};
}

void node::answer_query(bot_at_work& bot, bots::turn_result& asked) {
  const auto& request = asked.http->request;
  const auto name = request.url.substr(bots::query_url.size());
  const auto header = [&](const char* key) { return request.headers.contains(key) ? request.headers.at(key) : ""; };
  if (name.starts_with("user/")) {
    asked.error = "a query has failed: a handler can query actors, but not conversations";
    return;
  }
  const auto result =
      query(actor(bot, name), header("name"), request.body, permalink::parse(header("about")).value_or(permalink{}));
  if (result.error) {
    asked.error = "a query has failed: " + *result.error;
    return;
  }
  const auto& reply = result.mail.at(0);
  bots::http_response response{400, std::string{as_text(reply.body)}};
  if (reply.kind == bots::mail_kind::answer)
    response = {200, response.body, {{"type", reply.type}}};
  asked.outside.push_back({asked.http->name, bots::to_answer(response)});
}

} // namespace signet::testing
