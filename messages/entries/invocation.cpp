#include "messages/entries/invocation.hpp"

namespace signet {

std::string_view name(invocation_end end) {
  constexpr std::array names{"open", "done", "refused", "cancelled", "failed"};
  return names.at(static_cast<std::size_t>(end));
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

} // namespace signet
