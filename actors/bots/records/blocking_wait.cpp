#include "actors/bots/records/blocking_wait.hpp"

#include <algorithm>
#include <charconv>

namespace signet {
namespace {

// Stored data. The payload has a line for each type and sender of signals, one for the number, and one for each callee.
constexpr std::string_view signal_type_line = "?type ", signal_sender_line = "?from ", wait_number_line = "?wait ";

} // namespace

bool awaited_signals::include(const bots::actor_mail& mail, wall_ms now) const {
  const bool is_open =
      mail.kind == bots::mail_kind::tell || (mail.kind == bots::mail_kind::call && now < mail.deadline);
  return is_open && !mail.cancels && std::ranges::count(types, mail.type) > 0 &&
         (mail.bot.empty() || std::ranges::count(senders, mail.bot) > 0);
}

std::vector<bots::actor_address> blocking_wait::callee_addresses(const std::string& own_bot) const {
  std::vector<bots::actor_address> out;
  for (const auto& callee : callees) {
    const auto slash = callee.find('/');
    out.push_back({slash == 0 ? own_bot : callee.substr(0, slash), callee.substr(slash + 1)});
  }
  return out;
}

std::optional<blocking_wait> wait_of_result(const bots::turn_result& result, std::uint32_t number) {
  const auto& update = result.journal.value();
  if (update.blocks)
    return blocking_wait{.deadline = update.deadline,
                         .number = update.resumable ? number : 0,
                         .signals = update.signals.empty() ? awaited_signals{}
                                                           : awaited_signals{update.signals, update.senders},
                         .callees = update.callees};
  const auto call = std::ranges::find(result.mail, bots::mail_kind::call, &bots::actor_mail::kind);
  if (call == result.mail.end())
    return std::nullopt;
  return blocking_wait{.deadline = call->deadline, .callees = {call->bot + "/" + call->actor}};
}

bot_timer encode_wait(const blocking_wait& wait) {
  std::string lines;
  const auto add_line = [&](std::string_view start, std::string_view rest) {
    lines.append(lines.empty() ? "" : "\n").append(start).append(rest);
  };
  for (const auto& type : wait.signals.types)
    add_line(signal_type_line, type);
  for (const auto& sender : wait.signals.senders)
    add_line(signal_sender_line, sender);
  if (wait.number != 0)
    add_line(wait_number_line, std::to_string(wait.number));
  for (const auto& callee : wait.callees)
    if (lines.size() + 1 + callee.size() <= bots::timer_payload_bytes_max)
      add_line({}, callee);
  return {timers::wait_deadline{}, wait.deadline, to_bytes(as_bytes(lines))};
}

blocking_wait decode_wait(wall_ms due, bytes_view payload) {
  blocking_wait out{due};
  for (auto rest = as_text(payload); !rest.empty();) {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (line.starts_with(signal_type_line))
      out.signals.types.emplace_back(line.substr(signal_type_line.size()));
    else if (line.starts_with(signal_sender_line))
      out.signals.senders.emplace_back(line.substr(signal_sender_line.size()));
    else if (line.starts_with(wait_number_line))
      std::from_chars(line.data() + wait_number_line.size(), line.data() + line.size(), out.number);
    else
      out.callees.emplace_back(line);
  }
  return out;
}

} // namespace signet
