#include "actors/bots/scheduler/turn_judge.hpp"

#include "actor_rules.hpp"
#include "actors/bots/scheduler/scheduler_context.hpp"
#include "actors/bots/records/turn_checkpoints.hpp"
#include "messages/entries/actor_request.hpp"
#include "messages/envelope/canonical.hpp"

#include <algorithm>

namespace signet {
namespace {

/// What a message costs in a batch beside its object: header, ids, pointers.
constexpr std::size_t message_overhead_bytes = 512;

bool is_text(std::string_view text, std::size_t size_bytes_max) { return is_clean_text(as_bytes(text), size_bytes_max); }

bool calls_fit(const auto& calls, std::size_t size = 0) {
  for (const auto& call : calls) {
    if (!is_text(call.name, 256) || call.answer.size() > UINT16_MAX)  // a checkpoint stores its length in 16 bits
      return false;
    size += call.name.size() + call.answer.size();
  }
  return size <= bot_outside_bytes_max;
}

/// Whether a message of it can be made.
std::optional<std::string> judge_message(const bots::outgoing& message) {
  if (message.to.is_zero())
    return "it sent a message to nobody";
  if (message.version.number != 0 && (message.version.object.is_zero() || message.version.link.is_zero()))
    return "it sent a version that names no object, or has no link";
  if (!is_text(message.type, type_bytes_max) || !is_text(message.content_type, type_bytes_max))
    return "it sent a message whose type is no text of at most " + std::to_string(type_bytes_max) + " bytes";
  if (message.body.size() > body_bytes_max - 2 * type_bytes_max - message_overhead_bytes)
    return "it sent a message of " + std::to_string(message.body.size()) + " bytes";
  return std::nullopt;
}

} // namespace

std::optional<std::string> judge_result(const bots::turn_result& result) {
  if (result.messages.size() > bots::turn_messages_max)
    return "it sent " + std::to_string(result.messages.size()) + " messages; the limit is " + std::to_string(bots::turn_messages_max);
  for (const auto& message : result.messages)
    if (auto problem = judge_message(message))
      return problem;
  if (result.timers.size() > bots::turn_timers_max)
    return "it set " + std::to_string(result.timers.size()) + " timers; the limit is " + std::to_string(bots::turn_timers_max);
  for (const auto& timer : result.timers)
    if (const timer_name name{timer.name}; !name.is_valid() || name.is_of_node() || !is_text(timer.name, timer.name.size()) ||
        timer.payload.size() > bot_timer_payload_bytes_max || timer.due == wall_ms{})
      return "it set a timer whose name, payload or time is out of range";
  if (result.seals.size() > result.messages.size() + 1 ||
      std::any_of(result.seals.begin(), result.seals.end(), [&](auto seal) { return seal > result.messages.size(); }))
    return "it wants messages sealed that it has not sent";
  if (result.state && (result.state->data.size() > bot_state_bytes_max ||
                       (result.state->json && !is_text(as_text(result.state->data), bot_state_bytes_max))))
    return "its state has " + std::to_string(result.state->data.size()) + " bytes; the limit is " + std::to_string(bot_state_bytes_max);
  if (!outside_fits(result))
    return "its outside calls hold more than " + std::to_string(bot_outside_bytes_max) + " bytes";
  bot_turn turn;
  turn.outside = outside_of(result);
  if (result.state)
    turn.state = bot_memory{false, result.state->data};
  for (const auto& timer : result.timers)
    turn.timers.push_back({timer.name, {}, timer.payload});
  const auto excess = bots::find_excess_of_actors(result);
  return excess ? excess : validate_turn_size(turn, result.messages);
}

std::optional<std::string> validate_turn_size(const bot_turn& turn, const std::vector<bots::outgoing>& messages) {
  if (const auto size = size_of(turn, messages); size > bot_turn_bytes_max)
    return "everything that it did takes " + std::to_string(size) + " bytes; the limit is " + std::to_string(bot_turn_bytes_max);
  return std::nullopt;
}

bool outside_fits(const bots::turn_result& result) { return calls_fit(result.outside); }
bool outside_fits(const std::vector<bot_outside_call>& calls) { return calls_fit(calls); }

bool keep_results(bot_turn& turn, std::vector<bot_outside_call> results) {
  std::size_t size = 0;
  for (const auto& each : turn.outside)
    if (std::ranges::find(results, each.name, &bot_outside_call::name) == results.end())
      size += each.name.size() + each.answer.size();
  if (!calls_fit(results, size))
    return false;
  merge_results(turn.outside, std::move(results));
  return true;
}

std::vector<bot_outside_call> outside_of(const bots::turn_result& result) {
  std::vector<bot_outside_call> out;
  for (const auto& call : result.outside)
    out.push_back({call.name, to_bytes(as_bytes(call.answer))});
  return out;
}

std::size_t size_of(const bot_turn& turn, const std::vector<bots::outgoing>& messages) {
  auto out = size_of(turn);
  for (const auto& each : messages)
    out += message_overhead_bytes + each.type.size() + each.content_type.size() + each.body.size() + (each.version.number != 0 ? 128 : 0);
  return out;
}

std::string clean(std::string_view text, std::size_t size_bytes_max) {
  std::string out;
  out.reserve(std::min(text.size(), size_bytes_max));
  for (const char c : text.substr(0, size_bytes_max))
    out.push_back(c == '\n' || (static_cast<unsigned char>(c) >= 0x20 && c != 0x7f) ? c : '?');
  if (is_text(out, size_bytes_max))
    return out;
  for (char& c : out)  // not UTF-8, or cut within a character
    if (static_cast<unsigned char>(c) >= 0x80)
      c = '?';
  return out;
}

} // namespace signet
