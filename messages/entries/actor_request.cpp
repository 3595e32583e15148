#include "messages/entries/actor_request.hpp"

#include "messages/entries/subjects.hpp"
#include "messages/envelope/canonical.hpp"
#include "messages/envelope/hmac.hpp"
#include "messages/util/json_input.hpp"

#include <charconv>
#include <nlohmann/json.hpp>

namespace signet {
namespace {

constexpr std::size_t callback_secret_bytes = 16, request_name_bytes_max = 128;

bool is_request_line(std::string_view text, std::size_t bytes_max) {
  return is_clean_text(as_bytes(text), bytes_max) &&
         std::ranges::none_of(text, [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7F; });
}

bool is_requested_actor(std::string_view actor) {
  constexpr std::size_t kind_bytes_max = 64;
  const auto slash = actor.find('/');
  return slash != std::string_view::npos && is_request_line(actor.substr(0, slash), kind_bytes_max) &&
         is_request_line(actor.substr(slash + 1), request_name_bytes_max);
}

} // namespace

std::string encode(const actor_request& request) {
  return to_json_text<actor_request_fields>(request) + "\n" + request.body;
}

status check_actor_request(const actor_request& request) {
  constexpr std::size_t headers_max = 32;
  if (request.callback.empty() && !is_requested_actor(request.actor))
    return fail(ec::configuration, "an actor is named KIND/KEY, and its key must be one line of at most 128 bytes");
  if (request.cancel && (!link::parse(*request.cancel) || !request.callback.empty() || !request.type.empty()))
    return fail(ec::configuration, "a cancellation names an actor and the link of a request, and has no type");
  if (request.callback.empty() && !request.cancel &&
      (request.type.empty() || !is_request_line(request.type, request_name_bytes_max)))
    return fail(ec::configuration, "the type must be one line of 1 to 128 bytes");
  if (const auto named = request.subject ? subject_id({}, *request.subject) : permalink{}; !named)
    return std::unexpected(named.error());
  if (request.tracestate && !is_request_line(*request.tracestate, tracestate_bytes_max))
    return fail(ec::configuration, "a tracestate must be one line of at most 512 bytes");
  auto size = request.body.size();
  for (const auto& [name, text] : request.headers) {
    if (request.headers.size() > headers_max || !is_request_line(name, request_name_bytes_max) ||
        !is_request_line(text, UINT16_MAX))
      return fail(ec::configuration, "a request may pass on 32 headers, and each must be one line of UTF-8 text");
    size += name.size() + text.size();
  }
  if (size > actor_request_bytes_max)
    return fail(ec::too_large, "a request to an actor is limited to 65,536 bytes; send a reference to larger contents");
  return {};
}

result<actor_request> parse_actor_request(bytes_view message) {
  const auto end = as_text(message).find('\n');
  const auto head = end == std::string_view::npos ? nlohmann::json{} : parse_json(as_text(message.first(end)));
  const auto fields = read_json_strictly<actor_request_fields>(head);
  if (!head.is_object() || !fields)
    return fail(ec::configuration, "a request must begin with a line that holds its fields as a JSON object");
  actor_request out{*fields, std::string{as_text(message.subspan(end + 1))}};
  return check_actor_request(out).transform([&] { return std::move(out); });
}

std::optional<callback_address> parse_callback_token(std::string_view token) {
  const auto raw = from_hex(token);
  if (!raw || raw->size() != permalink::size + callback_secret_bytes)
    return std::nullopt;
  const auto hashed = plain_sha256(as_bytes(token));
  return callback_address{permalink::from(bytes_view{*raw}.first(permalink::size)).value(),
                          timer_name::of_callback(hashed.view())};
}

bytes renumber_callback(const timer_name& timer, bytes_view payload, std::uint64_t number) {
  const auto text = as_text(payload);
  const auto space = timer.is<timers::callback_expiry>() ? text.find(' ') : std::string_view::npos;
  if (space == std::string_view::npos || text.size() - space - 1 > request_name_bytes_max)
    return to_bytes(payload);
  return to_bytes(as_bytes(std::to_string(number).append(text.substr(space))));
}

std::optional<std::string> find_callback_type(bytes_view payload, std::uint64_t invocation) {
  const auto text = as_text(payload);
  const auto type = text.substr(text.find(' ') + 1);
  std::uint64_t owner = 0;
  std::from_chars(text.data(), text.data() + text.size(), owner);
  const bool is_open =
      invocation != 0 && owner == invocation && !type.empty() && is_request_line(type, request_name_bytes_max);
  return is_open ? std::optional{std::string{type}} : std::nullopt;
}

} // namespace signet
