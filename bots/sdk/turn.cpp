#include "actor_rules.hpp"
#include "signet/turn.hpp"

#include "invocation_rules.hpp"
#include "json_fields.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

std::string beyond(std::string_view what, std::size_t is, std::size_t max) {
  return std::string{what} + ": " + std::to_string(is) + ", and " + std::to_string(max) + " are allowed";
}

template <class Items, class Name>
bool has_doubles(const Items& items, Name name) {
  std::vector<std::string_view> names;
  for (const auto& item : items)
    names.push_back(item.*name);
  std::sort(names.begin(), names.end());
  return std::adjacent_find(names.begin(), names.end()) != names.end();
}

std::optional<std::string> find_excess(const std::vector<outgoing>& messages) {
  if (messages.size() > turn_messages_max)
    return beyond("messages sent in one turn", messages.size(), turn_messages_max);
  std::size_t together = 0;
  for (const auto& message : messages) {
    if (message.type.size() > message_type_bytes_max || message.content_type.size() > message_type_bytes_max)
      return beyond("bytes of a message's type", std::max(message.type.size(), message.content_type.size()),
                    message_type_bytes_max);
    if (!is_utf8(message.type) || !is_utf8(message.content_type))
      return "a message's type that is not UTF-8";
    if (message.body.size() > message_bytes_max)
      return beyond("bytes of one message", message.body.size(), message_bytes_max);
    together += message.body.size();
  }
  if (together > turn_bytes_max)
    return beyond("bytes of the messages of one turn", together, turn_bytes_max);
  return std::nullopt;
}

std::optional<std::string> find_excess(const std::vector<timer_change>& timers) {
  if (timers.size() > turn_timers_max)
    return beyond("timers changed in one turn", timers.size(), turn_timers_max);
  for (const auto& timer : timers) {
    if (timer.name.empty())
      return "a timer without a name";
    if (timer.name.size() > timer_name_bytes_max && !is_callback_expiry(timer.name))
      return beyond("bytes of a timer's name", timer.name.size(), timer_name_bytes_max);
    if (!is_utf8(timer.name))
      return "a timer's name that is not UTF-8";
    if (timer.payload.size() > timer_payload_bytes_max)
      return beyond("bytes of a timer's payload", timer.payload.size(), timer_payload_bytes_max);
  }
  return std::nullopt;
}

std::optional<std::string> find_excess(const std::vector<std::uint32_t>& seals, std::size_t messages) {
  for (auto seal = seals.begin(); seal != seals.end(); ++seal) {
    if (*seal > messages)
      return "a seal for a message that this turn does not send";
    if (std::find(seals.begin(), seal, *seal) != seal)
      return "two seals for one message";
  }
  return std::nullopt;
}

std::optional<std::string> find_excess(const std::vector<outside_call>& calls) {
  std::size_t together = 0;
  for (const auto& call : calls) {
    if (call.name.empty())
      return "an outside call without a name";
    if (!is_utf8(call.name))
      return "an outside call's name that is not UTF-8";
    together += call.name.size() + call.answer.size();
  }
  if (together > turn_outside_bytes_max)
    return beyond("bytes of outside calls and their answers", together, turn_outside_bytes_max);
  if (has_doubles(calls, &outside_call::name))
    return "two outside calls of one name";
  return std::nullopt;
}

} // namespace

std::optional<std::string> find_excess(const turn_result& result) {
  if (auto excess = find_excess(result.outside))
    return excess;
  if (result.error)
    return std::nullopt;  // nothing else counts
  if (result.state && result.state->data.size() > state_bytes_max)
    return beyond("bytes of state", result.state->data.size(), state_bytes_max);
  if (auto excess = find_excess(result.messages))
    return excess;
  if (auto excess = find_excess(result.seals, result.messages.size()))
    return excess;
  if (auto excess = find_excess_of_actors(result))
    return excess;
  return find_excess(result.timers);
}

} // namespace signet::bots
