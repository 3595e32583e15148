// GET and POST /callbacks/{account}/{bot}/{token}
#include "gateway/http/actor_call.hpp"
#include "messages/mqtt/topics.hpp"
#include "messages/util/json_input.hpp"

namespace signet::gateway {
namespace {

/// Mail services and advertising networks add these to links.
bool is_tracking_parameter(std::string_view name) {
  constexpr std::array<std::string_view, 16> names{
      "_ga",   "_gl",    "_hsenc", "_hsmi",   "_kx",     "ck_subscriber_id", "dclid",   "fbclid",
      "gclid", "mc_cid", "mc_eid", "mkt_tok", "msclkid", "vero_conv",        "vero_id", "yclid"};
  return name.starts_with("utm_") || std::ranges::contains(names, name);
}

std::map<std::string, std::string> parameters_of_answer(const http_request& request) {
  auto out = request.query;
  std::erase_if(out, [](const auto& each) { return is_tracking_parameter(each.first); });
  return out;
}

std::string html_escaped(std::string_view text) {
  std::string out;
  for (const char each : text)
    out += each == '<' ? "&lt;" : each == '>' ? "&gt;" : each == '&' ? "&amp;" : std::string(1, each);
  return out;
}

bool respond_with_page(http_connection& connection, unsigned code, const std::string& title, const std::string& html) {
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
  return connection.respond(code, headers,
                            std::string{head} + "<title>" + title + "</title><h1>" + title + "</h1>\n" + html + "\n");
}

bool respond_to_callback(const exchange& at, unsigned code, const std::string& title, std::string_view text) {
  if (at.request.method != "POST" || prefers(at.request.header("accept"), "text/html", "text/plain"))
    return respond_with_page(at.connection, code, title, "<p>" + html_escaped(text) + "</p>");
  return at.connection.respond(code, {{"Content-Type", "text/plain; charset=utf-8"}}, std::string{text} + "\n");
}

/// The cluster forgets a callback when it is used, so only the gateway can tell that from an expiry.
void remember_answer(const exchange& at, const std::string& token) {
  const auto& account = *at.user.config;
  at.shared.disk->write_and_wait([&](storage::write_txn& txn) {
    put_key(txn, account.id, callback_key_name(account, token), {}, open_request_lifetime);
  });
}

/// The request that has just used the link may still be on its way to remember_answer.
bool respond_to_closed_link(const exchange& at, const std::string& token, std::chrono::milliseconds patience = {}) {
  const auto& account = *at.user.config;
  for (const auto until = in(patience);; client_core::pause_for(std::chrono::milliseconds{20})) {
    if (find_key(at.shared.disk->read(), account.id, callback_key_name(account, token), system_clock().wall()))
      return respond_to_callback(at, 410, "Already answered",
                                 "This link has already been used, and its first answer was received.");
    if (in({}) >= until)
      return respond_to_callback(at, 410, "The link is no longer valid",
                                 "This link has expired or has already been used.");
  }
}

/// Mail scanners follow links, so only the button has an effect.
void ask_for_confirmation(const exchange& at) {
  std::string html = "<p>This link can be used once.</p>";
  for (const auto& [name, text] : parameters_of_answer(at.request))
    html += "<p>" + html_escaped(name) + ": <b>" + html_escaped(text) + "</b></p>";
  respond_with_page(at.connection, 200, "Confirm your answer",
                    html + R"(<form method="post"><button>Confirm</button></form>)");
}

/// A body of JSON, or else the fields of a form together with the parameters of the URL.
result<std::string> signal_value(const http_request& request, std::string body) {
  if (constexpr std::string_view mark = "\xEF\xBB\xBF"; body.starts_with(mark))
    body.erase(0, mark.size());
  if (check_json_limits(body) && nlohmann::json::accept(body)) {
    if (!parameters_of_answer(request).empty())
      return fail(ec::configuration, "a callback takes a JSON body or parameters in its URL, but not both");
    return body;
  }
  http_request form;
  const bool is_form =
      ascii_lowercase(request.header("content-type")).starts_with("application/x-www-form-urlencoded") &&
      body.find('=') < body.find_first_of("{\"") && parse_target("/?" + body, form);
  for (const auto& [name, text] : parameters_of_answer(request))
    form.query[name] = text;
  const auto is_text = [](const auto& field) { return mqtt::is_utf8(field.first) && mqtt::is_utf8(field.second); };
  if ((!body.empty() && !is_form) || !std::ranges::all_of(form.query, is_text))
    return fail(ec::configuration, "the body of a callback must be empty, valid JSON or a URL-encoded form without "
                                   "repeated fields, in UTF-8; the link can still be used");
  return nlohmann::json(form.query).dump();
}

} // namespace

void refuse_callback(http_connection& connection, const http_request& request, error why) {
  const auto code = http_status_for(why.code);
  const bool is_outage = code >= 429 || why.code == ec::banned || why.code == ec::not_invited;
  if (is_outage)
    why.context = why.code == ec::unknown_outcome
                      ? "it is not known whether the answer has arrived; send it again later"
                      : "the answer cannot be taken now; try again later";
  if (!prefers(request.header("accept"), "text/html", "application/problem+json"))
    return connection.respond_with_problem(why);
  if (is_outage)
    respond_with_page(connection, code, "Please try again later",
                      "<p>The service is not available at the moment. Open this link again in a few minutes.</p>");
  else if (why.code == ec::not_found)
    respond_with_page(connection, code, "The link is incomplete",
                      "<p>A part of this link is missing or wrong. Copy the whole link from the message.</p>");
  else
    respond_with_page(connection, code, "The answer was not accepted", "<p>" + html_escaped(why.context) + "</p>");
}

status take_callback(const exchange& at, const std::string& token) {
  const auto bot = at.shared.names.find_recipient(*at.user.config, at.request.path[2]);
  if (!bot || !parse_callback_token(token))
    return fail(
        ec::not_found,
        "there is no such callback; check that the link is complete, and that the account may send to this bot");
  if (const auto open = at.shared.lookups.check_callback(*at.user.config, *bot, token); !open) {
    if (open.error().code != ec::not_found)
      return open.transform_error(lookup_failure);
    respond_to_closed_link(at, token);
    return {};
  }
  if (at.request.method != "POST") {
    ask_for_confirmation(at);
    return {};
  }
  actor_call call{*bot, {{.callback = token, .confirm = true}}, std::chrono::seconds{10}};
  const auto respond = [&](const send_answer&, const actor_outcome& outcome) {
    if (outcome.how >= actor_outcome::kind::refused)
      return respond_to_closed_link(at, token, std::chrono::seconds{1});
    remember_answer(at, token);
    if (outcome.how == actor_outcome::kind::answered)
      return respond_to_callback(at, 200, "Thank you", "Your answer was delivered.");
    return respond_to_callback(at, 202, "Thank you",
                               "Your answer is stored, and counts if it is the first and the request is still open.");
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
