// Runs a turn in the test environment and serves its requests for rows and external calls.
#include "actor_rules.hpp"
#include "node.hpp"

#include <algorithm>

namespace signet::testing {
namespace {

/// The answer of a server that no handler is given, and that no attempt asks for again.
struct rejected_answer {
  std::string why;
  bool is_safe = false;
};

bool is_safe(const std::string& method) { return method == "GET" || method == "HEAD"; }

bots::http_response with_lower_case_names(bots::http_response response) {
  for (auto& [name, text] : std::exchange(response.headers, {})) {
    auto lower = name;
    std::ranges::transform(lower, lower.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    response.headers.emplace(lower, text);
  }
  return response;
}

/// Absolute URLs and absolute paths, which is what the servers of tests give.
std::string resolve_location(const std::string& url, const std::string& location) {
  return location.starts_with('/') ? url.substr(0, url.find('/', url.find("//") + 2)) + location : location;
}

bots::http_response follow_redirects(const std::function<bots::http_response(const bots::http_request&)>& server,
                                     bots::http_request request) {
  for (std::uint32_t redirects = 0;; ++redirects) {
    auto response = with_lower_case_names(server(request));
    const auto method = bots::method_after_redirect(response.status, request.method);
    if (response.body.size() > bots::turn_outside_bytes_max)
      throw rejected_answer{"the service answers with more than " + std::to_string(bots::turn_outside_bytes_max) +
                                " bytes",
                            is_safe(request.method)};
    if (!method || !response.headers.contains("location"))
      return response;
    if (redirects == bots::redirects_max)
      throw rejected_answer{"the service redirects more than " + std::to_string(bots::redirects_max) + " times",
                            is_safe(*method)};
    request.url = resolve_location(request.url, response.headers["location"]);
    if (std::exchange(request.method, *method) != *method)
      request.body.clear();
  }
}

std::vector<bots::http_wanted> requests_of(const bots::turn_result& result) {
  auto out = result.more_http;
  if (result.http)
    out.insert(out.begin(), *result.http);
  return out;
}

} // namespace

struct node::request_failure {
  enum class kind : std::uint8_t { outage, counted, final }; ///< from the mildest to the worst
  kind what = kind::counted;
  std::string error, name{};
};

std::optional<std::string> read_rows(const conversation& of, const bots::rows_wanted& wanted,
                                     bots::turn_request& into) {
  bots::range_reader range{wanted, into.rows};
  for (auto row = of.rows.lower_bound(wanted.from); row != of.rows.end() && range.take(row->second);)
    ++row;
  return range.finish(into.rows);
}

bots::turn_result node::call(conversation& where, const waiting& cause, const turn_plan& plan,
                             bots::turn_request& request, bool may_fail) {
  const auto outside_before = request.outside;
  bots::turn_result result;
  do {
    result = run_program(*plan.release.program, request, plan.resumed ? &*plan.resumed : nullptr, may_fail);
    if (result.read && !result.error)
      result.error = read_rows(where, *result.read, request);
    const auto is_external = [](const bots::http_wanted& wanted) { return bots::is_external(wanted.request.url); };
    if (!request.begun && (result.begin || std::ranges::any_of(requests_of(result), is_external))) {
      request.begun = true;
      where.begun = {cause, plan.release};
      where.inputs = {request.now, request.seed, result.outside};
    }
    request.sent = requests_of(result);
    if (std::erase_if(request.sent, std::not_fn(is_external)) > 0 && !request.given_up)
      request.begun = false; // the answer becomes a fixed input if the turn acts on it
    if (result.http && !result.error)
      fetch(*find_bot(where.bot), result, may_fail);
    request.outside = result.outside;
  } while (!result.error && (result.read || result.http || result.begin));
  request.outside = outside_before;
  request.sent.clear();
  return result;
}

void node::fetch(bot_at_work& bot, bots::turn_result& asked, bool may_fail) {
  if (asked.more_http.empty() && asked.http->request.url.starts_with(bots::query_url))
    return answer_query(bot, asked);
  auto requests = requests_of(asked);
  if (const auto fastest = asked.http_first ? fate_.choose(static_cast<std::uint32_t>(requests.size()), 50) : 0) {
    fate_.tell(requests[fastest].name + " responds before " + requests.front().name);
    std::swap(requests.front(), requests[fastest]);
  }
  std::vector<request_failure> failures;
  bool has_winner = false;
  for (const auto& wanted : requests) {
    auto outside = asked.outside;
    const auto failed = send_request(wanted, outside, may_fail);
    if (has_winner) // the request is sent, and its response is discarded
      continue;
    asked.outside = std::move(outside);
    has_winner = asked.http_first && !failed;
    if (failed)
      failures.push_back(*failed);
  }
  if (has_winner || failures.empty())
    return;
  // A turn that needs all responses fails as its worst request does, and one that needs any as its best does.
  const auto decisive = asked.http_first ? std::ranges::min(failures, {}, &request_failure::what)
                                         : std::ranges::max(failures, {}, &request_failure::what);
  asked.error = decisive.error;
  asked.rule.outage = decisive.name;
  if (decisive.what == request_failure::kind::final)
    asked.rule.attempts = 1;
}

std::optional<node::request_failure> node::send_request(const bots::http_wanted& wanted,
                                                        std::vector<bots::outside_call>& outside, bool may_fail) {
  using enum request_failure::kind;
  const auto& [name, key, request, compare] = wanted;
  if (!bots::is_external(request.url)) {
    if (auto answer = attachments.answer(request); !name.empty())
      outside.push_back({name, std::move(answer)});
    return std::nullopt;
  }
  for (const auto prefix : {rejected_request, rejected_safe_request})
    if (const auto earlier = std::ranges::find(outside, std::string{prefix} + name, &bots::outside_call::name);
        earlier != outside.end())
      return request_failure{counted, earlier->answer};
  if (const auto wrong = bots::judge_request(request))
    return request_failure{counted, *wrong};
  try {
    outside.push_back({name, call_server(wanted, may_fail)});
    return std::nullopt;
  } catch (const bots::error& why) {
    return request_failure{is_in_outage(name) ? outage : counted, why.what(), name};
  } catch (const rejected_answer& answer) {
    outside.push_back({std::string{answer.is_safe ? rejected_safe_request : rejected_request} + name, answer.why});
    return request_failure{final, answer.why};
  }
}

bool node::is_in_outage(std::string_view effect) const {
  const auto found = effects.find(effect);
  return found != effects.end() && (found->second.away_until_ms > now_ms_ || found->second.reports_outage);
}

std::string node::call_server(const bots::http_wanted& wanted, bool may_fail) {
  auto& effect = effects[wanted.name];
  effect.reports_outage = false;
  const auto answer = call_outside(
      wanted.name, wanted.key,
      [&](const std::string& key) {
        if (!effect.server)
          throw failure{"the test environment makes no real requests: define answers(\"" + wanted.name +
                        "\", …) or serves(…)"};
        auto request = wanted.request;
        request.headers.emplace("Idempotency-Key", key);
        const auto response = follow_redirects(effect.server, std::move(request));
        effect.reports_outage = bots::is_outage_status(response.status);
        if (effect.reports_outage)
          throw bots::error{wanted.name + " answers with " + std::to_string(response.status)};
        return to_answer(response);
      },
      may_fail);
  return effect.service ? bots::to_answer({.body = answer}) : answer;
}

std::string node::call_outside(std::string_view name, const std::string& key,
                               const std::function<std::string(const std::string&)>& call, bool may_fail) {
  auto& effect = effects[std::string{name}];
  if (now_ms_ < effect.away_until_ms)
    throw bots::error{std::string{name} + " is away, as the test wants"};
  if (effect.failures > 0) {
    --effect.failures;
    throw bots::error{std::string{name} + " fails, as the test wants"};
  }
  enum : std::uint32_t { all_is_well, not_made, answer_lost, endings };
  const auto ending = may_fail ? fate_.choose(endings, 15) : all_is_well;
  if (ending == not_made) {
    fate_.tell(std::string{name} + " cannot be reached");
    throw bots::error{std::string{name} + " cannot be reached"};
  }
  effect.keys.push_back(key);
  auto answer = effect.service ? effect.service(key) : call(key);
  if (ending == answer_lost) {
    fate_.tell(std::string{name} + " is done, and its answer is lost");
    throw bots::error{"the answer of " + std::string{name} + " is lost"};
  }
  return answer;
}

} // namespace signet::testing
