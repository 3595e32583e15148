#include "gateway/http/routes.hpp"

#include "gateway/accounts/credentials.hpp"
#include "gateway/http/exchange.hpp"

namespace signet::gateway {
namespace {

constexpr std::string_view openapi_text =
#include "embedded/gateway/http/openapi.json.inc"
    ;

using route_handler = status (*)(const exchange&, const std::string& last_segment);

/// /v1/COLLECTION, followed by the arguments.
struct account_route {
  std::string_view method, collection;
  std::size_t arguments;
  route_handler answer;
};
constexpr std::array<account_route, 9> account_routes{{{"POST", "messages", 1, send_message},
                                                       {"GET", "inbox", 0, read_inbox},
                                                       {"DELETE", "inbox", 1, acknowledge_messages},
                                                       {"GET", "files", 1, download_file},
                                                       {"POST", "actors", 3, send_to_actor},
                                                       {"GET", "actors", 4, fetch_request},
                                                       {"POST", "actors", 5, cancel_request},
                                                       {"GET", "queries", 4, query_actor},
                                                       {"DELETE", "subjects", 1, erase_subject}}};

/// Answers with 405 otherwise.
bool has_method(http_connection& connection, const http_request& request, std::string_view method) {
  if (request.method == method || (method == "GET" && request.method == "HEAD"))
    return true;
  const std::string allowed{method == "GET" ? "GET, HEAD" : method};
  connection.respond_with_problem(405, {ec::malformed, "this path takes " + allowed}, {{"Allow", allowed}});
  return false;
}

bool is_of_callback(const http_request& request) { return !request.path.empty() && request.path[0] == "callbacks"; }

void refuse_request(http_connection& connection, const http_request& request, const error& why) {
  is_of_callback(request) ? refuse_callback(connection, request, why) : connection.respond_with_problem(why);
}

/// Returns false if there is no such route.
bool answer_without_login(const route_services& with, http_connection& connection, const http_request& request) {
  const auto name = request.path.size() == 1 ? request.path.front() : "";
  if (name != "healthz" && name != "readyz" && name != "metrics" && name != "openapi.json")
    return false;
  if (!has_method(connection, request, "GET"))
    return true;
  if (name == "metrics")
    connection.respond(200, {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}}, with.metrics_text());
  else if (name == "openapi.json")
    connection.respond(200, json_headers, openapi_text);
  else if (const auto ready = name == "readyz" ? with.check_ready() : status{}; !ready)
    connection.respond_with_problem(ready.error());
  else
    connection.respond(200, {{"Content-Type", "text/plain; charset=utf-8"}}, "ok\n");
  return true;
}

/// Answers the request if it fails.
std::optional<login> log_in(const route_services& with, http_connection& connection, const http_request& request,
                            const http_server::client& from) {
  // A browser adds stored credentials to the requests that any page makes.
  const bool is_other_site = !from.certificate.serial.empty() && request.header("sec-fetch-site").ends_with("-site");
  if (request.headers.contains("origin") || is_other_site) {
    connection.respond_with_problem(
        {ec::not_authorized, "web pages may not use this API; use MQTT over WebSocket, or the JavaScript client"});
    return std::nullopt;
  }
  const auto given = parse_basic_credentials(request.header("authorization"));
  const auto [name, password] = given.value_or(basic_credentials{});
  auto user = given || !from.certificate.serial.empty()
                  ? with.logins.check(name, password, from.certificate, from.address)
                  : fail(ec::not_authorized, "log in with Basic authentication, as in: curl -u ACCOUNT:PASSWORD");
  if (user)
    return std::move(*user);
  if (user.error().code == ec::rate_limited)
    connection.respond_with_problem(429, user.error(), {{"Retry-After", "60"}});
  else
    connection.respond_with_problem(401, user.error(),
                                    {{"WWW-Authenticate", R"(Basic realm="signet", charset="UTF-8")"}});
  return std::nullopt;
}

status run_within_limits(route_handler answer, const exchange& at) {
  constexpr std::size_t requests_max = 512;
  auto& requests = at.user.handle->http_requests;
  const std::unique_ptr<std::atomic<std::size_t>, void (*)(std::atomic<std::size_t>*)> counted{
      &requests, [](auto* count) { --*count; }};
  if (++requests > requests_max)
    return fail(ec::overloaded, "an account may have 512 requests in progress; wait for some of them");
  if (at.shared.is_stopping)
    return fail(ec::unavailable, "the gateway is stopping; try again later");
  return answer(at, at.request.path.back());
}

void answer_for_account(route_handler answer, const exchange& at) {
  const auto answered = run_within_limits(answer, at);
  if (answered)
    return;
  if (at.request.method == "POST" && answered.error().code != ec::unknown_outcome)
    ++at.shared.counts.messages_refused;
  if (at.request.method == "POST" || answer == take_hook)
    at.post(input::client_refused{"HTTP request: " + reason_of(answered.error())});
  if (answer == take_hook) // its sender is a provider, who tells the operator nothing
    log_warning("hook_refused", log_field("account", at.user.config->name),
                log_field("reason", reason_of(answered.error())));
  refuse_request(at.connection, at.request, answered.error());
}

/// For hooks and callbacks, whose URL is the credential. Returns false if there is no such route.
bool answer_secret_url(const route_services& with, http_connection& connection, const http_request& request,
                       const http_server::client& from) {
  const auto& path = request.path;
  const bool is_hook = path.size() == 3 && path[0] == "hooks";
  if (!is_hook && (path.size() != 4 || path[0] != "callbacks"))
    return false;
  login user{with.accounts.find(path[1]), nullptr};
  user.config = user.handle ? user.handle->config() : nullptr;
  if (user.config)
    user.proof = {user.config->password_hash};
  const auto* const hook = is_hook && user.config ? find_hook(*user.config, path[2]) : nullptr;
  if (hook != nullptr && hook->get != true && request.method == "GET") {
    connection.respond_with_problem(405, {ec::malformed, "this hook takes POST; signet gateway hook --get adds GET"},
                                    {{"Allow", "POST"}});
    return true;
  }
  const bool is_read = request.method == "GET" || (request.method == "HEAD" && !is_hook);
  if (!is_read && !has_method(connection, request, "POST"))
    return true;
  if (!user.config || (is_hook ? hook == nullptr : user.config->settings.callbacks != true)) {
    refuse_request(
        connection, request,
        {ec::not_found, is_hook ? "there is no such hook; signet gateway hook makes a new URL"
                                : "there is no such account with callbacks; see signet gateway set --callbacks"});
    return true;
  }
  if (is_hook)
    from.on_login();
  answer_for_account(is_hook ? take_hook : take_callback, {connection, request, user, with.shared});
  return true;
}

} // namespace

void answer_request(const route_services& with, http_connection& connection, const http_request& request,
                    const http_server::client& from) {
  if (!with.shared.disk->is_current())
    return refuse_request(connection, request, {ec::unavailable, "the gateway has lost the cluster; try again"});
  if (answer_without_login(with, connection, request) || answer_secret_url(with, connection, request, from))
    return;
  const auto& path = request.path;
  const auto* route = std::ranges::find_if(account_routes, [&](const account_route& each) {
    return path.size() == 2 + each.arguments && path[0] == "v1" && path[1] == each.collection;
  });
  if (route == account_routes.end())
    return refuse_request(connection, request,
                          {ec::not_found, "there is no such path; GET /openapi.json describes them all"});
  const auto user =
      has_method(connection, request, route->method) ? log_in(with, connection, request, from) : std::nullopt;
  if (!user)
    return;
  from.on_login();
  answer_for_account(route->answer, {connection, request, *user, with.shared});
}

} // namespace signet::gateway
