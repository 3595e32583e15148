// GET and POST /callbacks/{account}/{bot}/{token}
#include "gateway/http/actor_call.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {
namespace {

constexpr std::string_view closed_link_text = "This link has expired or has already been used.";

std::string html_escaped(std::string_view text) {
  std::string out;
  for (const char each : text)
    out += each == '<' ? "&lt;" : each == '>' ? "&gt;" : each == '&' ? "&amp;" : std::string(1, each);
  return out;
}

bool respond_with_page(const exchange& at, unsigned code, const std::string& title, const std::string& html) {
  constexpr std::string_view head = R"(<!doctype html><html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1"><meta name="color-scheme" content="light dark">
<style>body { font: 18px/1.5 system-ui; max-width: 30em; margin: 3em auto; padding: 0 1em; overflow-wrap: anywhere }
button { font: inherit; padding: .4em 2em }</style>
)";
  const http_headers headers{
      {"Content-Type", "text/html; charset=utf-8"},
      {"Content-Security-Policy",
       "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'"},
      {"Referrer-Policy", "no-referrer"},
      {"X-Robots-Tag", "noindex"}};
  return at.connection.respond(
      code, headers, std::string{head} + "<title>" + title + "</title><h1>" + title + "</h1>\n" + html + "\n");
}

bool respond_to_callback(const exchange& at, unsigned code, const std::string& title, std::string_view text) {
  if (at.request.method != "POST" || prefers(at.request.header("accept"), "text/html", "text/plain"))
    return respond_with_page(at, code, title, "<p>" + html_escaped(text) + "</p>");
  return at.connection.respond(code, {{"Content-Type", "text/plain; charset=utf-8"}}, std::string{text} + "\n");
}

/// Mail scanners follow links, so only the button has an effect.
void ask_for_confirmation(const exchange& at) {
  std::string html = "<p>This link can be used once.</p>";
  for (const auto& [name, text] : at.request.query)
    html += "<p>" + html_escaped(name) + ": <b>" + html_escaped(text) + "</b></p>";
  respond_with_page(at, 200, "Confirm your answer", html + R"(<form method="post"><button>Confirm</button></form>)");
}

/// A body of JSON, or else the fields of a form together with the parameters of the URL.
result<std::string> signal_value(const http_request& request, std::string body) {
  if (constexpr std::string_view mark = "\xEF\xBB\xBF"; body.starts_with(mark))
    body.erase(0, mark.size());
  if (check_json_limits(body) && nlohmann::json::accept(body)) {
    if (!request.query.empty())
      return fail(ec::configuration, "a callback takes a JSON body or parameters in its URL, but not both");
    return body;
  }
  http_request form;
  const bool is_form =
      ascii_lowercase(request.header("content-type")).starts_with("application/x-www-form-urlencoded") &&
      body.find('=') < body.find_first_of("{\"") && parse_target("/?" + body, form);
  for (const auto& [name, text] : request.query)
    form.query[name] = text;
  const auto is_text = [](const auto& field) { return mqtt::is_utf8(field.first) && mqtt::is_utf8(field.second); };
  if ((!body.empty() && !is_form) || !std::ranges::all_of(form.query, is_text))
    return fail(ec::configuration, "the body of a callback must be empty, valid JSON or a URL-encoded form without "
                                   "repeated fields, in UTF-8; the link can still be used");
  return nlohmann::json(form.query).dump();
}

} // namespace

status take_callback(const exchange& at, const std::string& token) {
  const auto bot = at.shared.names.find_recipient(*at.user.config, at.request.path[2]);
  if (!bot || !parse_callback_token(token))
    return fail(
        ec::not_found,
        "there is no such callback; check that the link is complete, and that the account may send to this bot");
  if (const auto open = at.shared.lookups.check_callback(*at.user.config, *bot, token); !open) {
    if (open.error().code != ec::not_found)
      return open.transform_error(lookup_failure);
    respond_to_callback(at, 410, "The link is no longer valid", closed_link_text);
    return {};
  }
  if (at.request.method != "POST") {
    ask_for_confirmation(at);
    return {};
  }
  actor_call call{*bot, {{.callback = token, .confirm = true}}, std::chrono::seconds{10}};
  const auto respond = [&](const send_answer&, const actor_outcome& outcome) {
    if (outcome.how == actor_outcome::kind::answered)
      return respond_to_callback(at, 200, "Thank you", "Your answer was delivered.");
    if (outcome.how == actor_outcome::kind::unknown)
      return respond_to_callback(at, 202, "Thank you",
                                 "Your answer is stored, and counts if it is the first and the request is still open.");
    return respond_to_callback(at, 410, "The link is no longer valid", closed_link_text);
  };
  return read_actor_request(at, call.request)
      .and_then([&] { return signal_value(at.request, call.request.body); })
      .and_then([&](std::string value) {
        call.request.body = std::move(value);
        return check_actor_request(call.request);
      })
      .and_then([&] { return call_actor(at, call, respond); });
}

} // namespace signet::gateway
