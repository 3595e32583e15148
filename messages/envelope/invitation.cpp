#include "messages/envelope/invitation.hpp"

namespace signet {

std::string draw_invitation(random_source& random) {
  constexpr std::string_view letters = "23456789abcdefghijkmnpqrstuvwxyz";
  static_assert(letters.size() == 32);
  std::array<std::uint8_t, 16> drawn{};
  random.fill(drawn);
  std::string out;
  for (const auto each : drawn) {
    if (out.size() % 5 == 4)
      out += '-';
    out += letters[each % letters.size()];
  }
  return out;
}

std::string bare_invitation(std::string_view word) {
  // Word processors and mail programs put these in place of a dash or a space, or between letters.
  constexpr std::string_view typographic[] = {"\u00a0", "\u00ad", "\u200b", "\u2010", "\u2011", "\u2012",
                                              "\u2013", "\u2014", "\u2015", "\u202f", "\u2212"};
  std::string out;
  for (const char c : word) {
    if (c != '-' && static_cast<unsigned char>(c) > ' ')
      out += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    for (const auto ignored : typographic)
      if (out.ends_with(ignored))
        out.resize(out.size() - ignored.size());
  }
  return out;
}

digest invitation_hash(std::string_view word) {
  return word.empty() ? digest{} : hash(label::invitation, as_bytes(bare_invitation(word)));
}

} // namespace signet
