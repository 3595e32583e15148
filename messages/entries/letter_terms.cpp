#include "messages/entries/letter_terms.hpp"

#include <algorithm>
#include <utility>

namespace signet {

void append(bytes& to, const letter_terms& terms) {
  to.push_back(static_cast<std::uint8_t>(terms.what));
  for (const auto* who : {&terms.sender, &terms.call.bot, &terms.call.actor})
    append(to, who->view());
  append_u64(to, terms.call.number);
  to.push_back(terms.is_call_answered ? 1 : 0);
  to.push_back(terms.is_compensating ? 1 : 0);
}

std::optional<letter_terms> take_letter_terms(bytes_view& raw) {
  if (raw.size() < letter_terms_bytes)
    return std::nullopt;
  const auto take = [&](std::size_t count) { return std::exchange(raw, raw.subspan(count)).first(count); };
  letter_terms out{static_cast<letter_kind>(take(1).front())};
  for (auto* who : {&out.sender, &out.call.bot, &out.call.actor})
    *who = permalink::from(take(permalink::size)).value();
  out.call.number = read_u64(take(sizeof(std::uint64_t)).data());
  const auto flags = take(2);
  out.is_call_answered = flags[0] == 1;
  out.is_compensating = flags[1] == 1;
  return out.what <= letter_kind::report && std::max(flags[0], flags[1]) <= 1 ? std::optional{out} : std::nullopt;
}

} // namespace signet
