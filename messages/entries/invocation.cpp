#include "messages/entries/invocation.hpp"

#include "messages/entries/entries.hpp"

namespace signet {

static_assert(deadline_timer.size() == bot_timer_name_bytes_max + 1);
static_assert(ask_timer.size() == deadline_timer.size() && cancel_timer.size() == deadline_timer.size());

bool is_step_timer(std::string_view name) {
  return name.size() == deadline_timer.size() &&
         (name.starts_with(step_attempt_timer) || name.starts_with(step_outcome_timer));
}

bool is_timer_of_node(std::string_view name) {
  return name.size() == deadline_timer.size() && (name == deadline_timer || name == ask_timer || name == cancel_timer ||
                                                  name.starts_with(delayed_tell_timer) || is_step_timer(name));
}

std::string journal_prefix(std::uint64_t id) {
  bytes number;
  append_u64(number, id);
  return "!j" + to_hex(number);
}

bool is_journal_step(std::string_view key, std::uint64_t id) {
  constexpr std::size_t step_digits = 4;
  const auto prefix = journal_prefix(id);
  return key.starts_with(prefix) && key.size() > prefix.size() + step_digits && key[prefix.size() + step_digits] == 'm';
}

std::string checkpoint_prefix(std::uint64_t id) { return journal_prefix(id).replace(0, 2, "!e"); }

bool is_checkpoint_key(std::string_view key) { return key.starts_with("!e") && is_key_of_node(key); }

std::string abort_key(std::uint64_t turn) { return "!a" + std::to_string(turn); }

std::string timer_origin_key(std::string_view name, wall_ms due) {
  if (is_timer_of_node(name) && name.starts_with(delayed_tell_timer))
    return std::string{delayed_tell_rows}.append(name.substr(delayed_tell_timer.size()));
  if (is_step_timer(name))
    return std::string{"!s"}.append(name.substr(name.find(':') + 1));
  return "!t" + to_string(due) + " " + to_hex(as_bytes(name));
}

} // namespace signet
