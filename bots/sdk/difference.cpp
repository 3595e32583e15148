#include "actor_json.hpp"
#include "signet/difference.hpp"

#include <algorithm>

namespace signet::bots {
namespace {

using found = std::optional<std::string>;
constexpr std::size_t shown_before = 24, shown_bytes = 72;

bool is_printable(bytes_view raw) {
  return std::all_of(raw.begin(), raw.end(), [](auto byte) { return byte >= 0x20 && byte != 0x7F; });
}

/// The surroundings of byte `at`: as text if all of it is, else in hex.
std::string quote(bytes_view raw, std::size_t at) {
  if (raw.empty())
    return "empty";
  const auto inside = [&](std::size_t place) { return place < raw.size() && (raw[place] & 0xC0) == 0x80; };
  const bool text = is_printable(raw);
  auto begin = at > shown_before ? at - shown_before : 0;
  auto end = std::min(raw.size(), begin + (text ? shown_bytes : shown_bytes / 2));
  begin = std::min(begin, end);
  while (text && begin > 0 && inside(begin))
    --begin;
  while (text && inside(end))
    ++end;
  const auto part = raw.subspan(begin, end - begin);
  const std::string shown{begin > 0 ? "…" : ""};
  return text ? "\"" + shown + std::string{as_text(part)} + (end < raw.size() ? "…\"" : "\"")
              : shown + to_hex(part) + (end < raw.size() ? "…" : "");
}

found differ(const std::string& what, bytes_view before, bytes_view again) {
  const auto [was, is] = std::mismatch(before.begin(), before.end(), again.begin(), again.end());
  if (was == before.end() && is == again.end())
    return std::nullopt;
  const auto at = static_cast<std::size_t>(was - before.begin());
  return what + " was " + quote(before, at) + " and is now " + quote(again, at);
}
found differ(const std::string& what, std::string_view before, std::string_view again) {
  return differ(what, as_bytes(before), as_bytes(again));
}
template <std::size_t N, class Tag>
found differ(const std::string& what, const id<Tag, N>& before, const id<Tag, N>& again) {
  return before == again ? std::nullopt : differ(what, before.hex(), again.hex());
}

found differ(const std::string& where, const outgoing& before, const outgoing& again) {
  if (auto out = differ(where + ": its recipient", before.to, again.to))
    return out;
  if (before.audience != again.audience)
    return where + " goes to other people";
  if (before.file != again.file || before.version != again.version)
    return where + " carries another file or version";
  if (auto out = differ(where + ": its type", before.type, again.type))
    return out;
  if (auto out = differ(where + ": its content type", before.content_type, again.content_type))
    return out;
  if (auto out = differ(where + ": its body", before.body, again.body))
    return out;
  if (auto out = differ(where + ": its thread", before.thread, again.thread))
    return out;
  return differ(where + ": what it replies to", before.reply_to, again.reply_to);
}

std::string time_of(const timer_change& timer) {
  if (const auto& repeat = timer.repeat)
    return repeat->cron.empty() ? "every " + std::to_string(repeat->every_ms) + " ms" : repeat->cron + " in " + repeat->zone;
  return timer.due ? to_string(*timer.due) + " ms" : "taken away";
}

found differ(const std::string& where, const timer_change& before, const timer_change& again) {
  if (auto out = differ(where + ": its name", before.name, again.name))
    return out;
  const bool is_computed = before.due && again.repeat; // the log holds the time that the node has computed
  if (auto out = differ(where + " \"" + before.name + "\": when it is due", time_of(before), time_of(again)); out && !is_computed)
    return out;
  return differ(where + " \"" + before.name + "\": its payload", before.payload, again.payload);
}

found differ(const std::string& where, const outside_call& before, const outside_call& again) {
  if (auto out = differ(where + ": its name", before.name, again.name))
    return out;
  return differ(where + " \"" + before.name + "\": its answer", before.answer, again.answer);
}

found differ(const std::string& where, const actor_mail& before, const actor_mail& again) {
  return before == again ? std::nullopt : differ(where, mail_to_json(before).dump(), mail_to_json(again).dump());
}

found differ(const std::string& where, const table_row& before, const table_row& again) {
  if (auto out = differ(where + ": its key", before.key, again.key))
    return out;
  if (auto out = differ(where + ": who it is about", before.about, again.about))
    return out;
  return differ(where + " \"" + before.key + "\"", before.value.data, again.value.data);
}

template <class Item>
found differ_in_list(const std::string& what, const std::vector<Item>& before, const std::vector<Item>& again) {
  for (std::size_t i = 0; i < std::min(before.size(), again.size()); ++i)
    if (auto out = differ(what + " " + std::to_string(i + 1), before[i], again[i]))
      return out;
  if (before.size() == again.size())
    return std::nullopt;
  return "the number of " + what + "s was " + std::to_string(before.size()) + " and is now " + std::to_string(again.size());
}

found differ_in_state(const std::optional<state_value>& before, const std::optional<state_value>& again) {
  if (before == again)
    return std::nullopt;
  if (!before)
    return "the state was left as it is, and is now changed";
  if (!again)
    return "the state was changed, and is now left as it is";
  if (before->json != again->json)
    return "the state was JSON or bytes, and is now the other";
  return differ("the state", before->data, again->data);
}

} // namespace

std::optional<std::string> find_difference(const turn_result& before, const turn_result& again) {
  if (again.read != before.read)
    return "it reads rows that it did not read then";
  if (again.begin)  // the effect that failed has no result
    return before.error ? std::nullopt : found{"it makes an outside call that it did not make then"};
  if (again.http != before.http)  // one that was given up has no answer
    return before.error ? std::nullopt : found{"it makes a request that it did not make then"};
  if (before.error || again.error) {
    if (!before.error)
      return "it went well, and fails now: " + *again.error;
    if (!again.error)
      return "it failed, and goes well now: " + *before.error;
    return differ("the error", *before.error, *again.error);
  }
  if (auto out = differ_in_list("message", before.messages, again.messages))
    return out;
  if (auto out = differ_in_list("timer", before.timers, again.timers))
    return out;
  if (auto out = differ_in_list("mail", before.mail, again.mail))
    return out;
  if (auto out = differ_in_list("changed row", before.rows, again.rows))
    return out;
  if (before.seals != again.seals)
    return "the messages to be sealed are others";
  if (auto out = differ_in_list("outside call", before.outside, again.outside))
    return out;
  return differ_in_state(before.state, again.state);
}

} // namespace signet::bots
