// Requests that the node makes for a handler: HTTP, alone or in parallel, and queries of other actors.
#include "context_parts.hpp"
#include "json_fields.hpp"
#include "turn_limits.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

using named_requests = std::vector<std::pair<std::string, http_request>>;

const outside_call* find_recorded(const context::parts& turn, std::string_view name) {
  const auto found = std::ranges::find(turn.result.outside, name, &outside_call::name);
  return found == turn.result.outside.end() ? nullptr : &*found;
}

/// Otherwise the handler would continue with values that the service has never seen.
void check_against_sent(context::parts& turn, std::string_view name, const http_request& request) {
  const auto sent = std::ranges::find(turn.request.sent, name, &http_wanted::name);
  if (sent == turn.request.sent.end() || (sent->request.method == request.method && sent->request.url == request.url &&
                                          sent->request.body == request.body))
    return;
  turn.final_error = "in the request \"" + sent->name +
                     "\": the request differs from the one that was sent under this name; take times and random values "
                     "from the context or from an effect";
  throw input_lacking{};
}

void note_request(context::parts& turn, std::string_view name, const http_request& request) {
  check_against_sent(turn, name, request);
  turn.requests_asked.append(request.method).append(1, '\0').append(request.url).append(1, '\0').append(request.body);
}

http_wanted wanted_of(const context::parts& turn, std::string_view name, const http_request& request) {
  const auto is_text = [](const auto& header) { return is_utf8(header.first) && is_utf8(header.second); };
  if (!is_utf8(name) || !is_utf8(request.url) || !is_utf8(request.method) ||
      !std::ranges::all_of(request.headers, is_text))
    throw error{"name, address, method or a header of a request is not UTF-8"};
  return {std::string{name}, repetition_key(turn.request, name), request, turn.request.checkpoints};
}

void note_requests(context::parts& turn, std::string_view function, const named_requests& requests) {
  need_no_step();
  if (requests.size() > turn_waits_max)
    throw_excess("more than " + std::to_string(turn_waits_max) + " requests in " + std::string{function});
  for (const auto& [name, request] : requests) {
    turn.note_outside_call(name);
    note_request(turn, name, request);
  }
}

/// The turn ends here, and runs again with the responses.
[[noreturn]] void send_unrecorded(context::parts& turn, const named_requests& requests, bool first_is_enough) {
  if (!turn.course.is_now())
    throw error{"it makes an outside call that was not made then"};
  std::vector<http_wanted> wanted;
  for (const auto& [name, request] : requests)
    if (find_recorded(turn, name) == nullptr)
      wanted.push_back(wanted_of(turn, name, request));
  turn.need_recorded_calls();
  turn.result.http = wanted.front();
  turn.result.more_http.assign(wanted.begin() + 1, wanted.end());
  turn.result.http_first = first_is_enough;
  throw input_lacking{};
}

} // namespace

http_response context::http(std::string_view name, const http_request& request) {
  need_no_step();
  parts_.need_writable("run an effect, a request or a query");
  parts_.need_no_running_effect();
  note_request(parts_, name, request);
  if (parts_.lacks_input() || !parts_.course.is_now() || find_recorded(parts_, name) != nullptr)
    return read_http_answer(outside(name, {}));
  auto wanted = wanted_of(parts_, name, request);
  parts_.need_recorded_calls();
  parts_.result.http = std::move(wanted);
  throw input_lacking{};
}

std::vector<http_response> context::http_all(const named_requests& requests) {
  note_requests(parts_, "c.http_all", requests);
  std::vector<http_response> responses;
  for (const auto& each : requests) {
    const auto* recorded = find_recorded(parts_, each.first);
    if (recorded == nullptr)
      send_unrecorded(parts_, requests, false);
    responses.push_back(read_http_answer(recorded->answer));
  }
  return responses;
}

std::pair<std::size_t, http_response> context::http_first(const named_requests& requests) {
  note_requests(parts_, "c.http_first", requests);
  if (requests.empty())
    throw error{"c.http_first needs at least one request"};
  for (std::size_t index = 0; index < requests.size(); ++index)
    if (const auto* recorded = find_recorded(parts_, requests[index].first))
      return {index, read_http_answer(recorded->answer)};
  send_unrecorded(parts_, requests, true);
}

std::string context::query(std::string_view kind, const typed_key& key, std::string_view name, std::string_view text) {
  need_no_step();
  const auto to = mail_to(parts_, kind, key, text);
  if (!to.bot.empty())
    throw error{"c.query reaches only actors of the same bot; call an actor of " + to.bot + " instead"};
  const auto recorded_as = std::string{query_url} + std::to_string(parts_.queries_asked++);
  parts_.note_outside_call(recorded_as);
  if (const auto* recorded = find_recorded(parts_, recorded_as)) {
    auto response = read_http_answer(recorded->answer);
    if (response.status != 200)
      throw call_failed{response.body, false};
    return std::move(response.body);
  }
  if (!parts_.course.is_now())
    throw error{"it runs a query that it did not run then"};
  const text_map headers{{"name", std::string{name}}, {"about", to.about.is_zero() ? "" : to.about.hex()}};
  auto wanted = wanted_of(parts_, recorded_as, {std::string{query_url} + to.actor, "POST", headers, std::string{text}});
  wanted.key.clear();
  parts_.result.http = std::move(wanted);
  throw input_lacking{};
}

} // namespace signet::bots
