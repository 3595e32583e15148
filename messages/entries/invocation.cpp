#include "messages/entries/invocation.hpp"

#include "messages/entries/entries.hpp"

namespace signet {

static_assert(deadline_timer.size() == bot_timer_name_bytes_max + 1);

std::string journal_prefix(std::uint64_t id) {
  bytes number;
  append_u64(number, id);
  return "!j" + to_hex(number);
}

std::string timer_origin_key(std::string_view name, wall_ms due) {
  return "!t" + to_string(due) + " " + to_hex(as_bytes(name));
}

} // namespace signet
