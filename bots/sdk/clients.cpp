// What a handler exchanges with the clients of a gateway: headers, parameters, publishes and callbacks.
#include "context_parts.hpp"
#include "invocation_rules.hpp"
#include "step_rules.hpp"
#include "turn_limits.hpp"

#include <algorithm>
#include <kj/encoding.h>
#include <nlohmann/json.hpp>
#include <ranges>

namespace signet::bots {
namespace {

/// It is as stable as the keys of the turn's steps, so a service that skips a repeated step has a valid URL.
std::string choose_callback_secret(context::parts& parts) {
  const auto number = std::to_string(parts.result.timers.size());
  const auto name = "signet:callback/" + number;
  auto& notes = parts.result.outside;
  if (const auto recorded = std::ranges::find(notes, name, &outside_call::name); recorded != notes.end())
    return recorded->answer;
  const auto secret = find_setting(parts.course.now, callback_secret_setting);
  if (!secret || !parts.course.is_now()) // Stored data: turns below feature level 5.
    return short_sha256("callback " + to_hex(parts.request.seed) + " " + number);
  const auto key = repetition_key(parts.request, std::string{step_sender} + name);
  return notes.emplace_back(name, short_sha256("callback " + *secret + " " + key)).answer;
}

} // namespace

std::string context::header(std::string_view name) const {
  std::string wanted{name};
  std::ranges::transform(wanted, wanted.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  const auto* mail = std::get_if<actor_mail>(&parts_.cause());
  return mail != nullptr && mail->headers.contains(wanted) ? mail->headers.at(wanted) : "";
}

std::string context::parameter(std::string_view name) const {
  const auto decoded = [](std::string_view text) { return kj::decodeWwwForm(kj::arrayPtr(text.data(), text.size())); };
  for (const auto query = header("signet-query"); const auto part : std::views::split(query, '&')) {
    const std::string_view field{part};
    const auto equals = std::min(field.find('='), field.size());
    if (decoded(field.substr(0, equals)).cStr() == name)
      return decoded(field.substr(std::min(equals + 1, field.size()))).cStr();
  }
  return {};
}

void context::publish(std::string_view topic, std::string_view body, bool retain,
                      std::optional<milliseconds> expires_in) {
  const auto is_forbidden = [](unsigned char c) { return c == '+' || c == '#' || c < ' '; };
  if (topic.empty() || topic.starts_with('$') || std::ranges::any_of(topic, is_forbidden))
    throw error{"c.publish needs a topic without +, # and control characters that does not begin with $"};
  if (topic.size() > 4'096 || std::ranges::count(topic, '/') >= 200)
    throw error{"c.publish needs a topic of at most 4,096 bytes and 200 levels"};
  const auto account = permalink::parse(config("topics", ""));
  if (!account)
    throw error{
        "c.publish needs the permalink of a gateway account in the setting topics; signet gateway list shows it"};
  nlohmann::json fields{{"topic", topic}, {"retain", retain}};
  if (expires_in)
    fields["expires_ms"] = (now() + std::max(*expires_in, milliseconds{})).time_since_epoch().count();
  const auto head = fields.dump() + "\n";
  send({*account, "signet.publish", {}, to_bytes(as_bytes(head + std::string{body})), {}, {}});
}

std::string context::callback(std::string_view type, milliseconds expires_in) {
  constexpr std::size_t type_bytes_max = 128;
  const auto& turn = parts_.request;
  parts_.need_writable("create a callback");
  if (turn.actor.empty())
    throw error{"only an actor receives callbacks; in a conversation, call an actor that creates one"};
  if (type.empty() || type.size() > type_bytes_max ||
      std::ranges::any_of(type, [](unsigned char c) { return c < ' '; }))
    throw error{"c.callback takes the type of a signal, as in c.callback(\"Decide\")"};
  auto& timers = parts_.result.timers;
  const auto token = turn.user.hex() + choose_callback_secret(parts_);
  const auto payload = std::to_string(turn.number) + " " + std::string{type};
  timers.push_back(
      {std::string{callback_timer} + short_sha256(token), parts_.time_after(expires_in), to_bytes(as_bytes(payload))});
  if (const auto excess = find_excess(parts_.result)) {
    timers.pop_back();
    throw_excess(*excess);
  }
  const auto base = config("callback_url");
  return base.substr(0, base.find_last_not_of('/') + 1) + "/" + token;
}

} // namespace signet::bots
