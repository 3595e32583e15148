#include "storage/setup/toml_depth.hpp"

#include <algorithm>
#include <string>

namespace signet {
namespace {

/// The position after the string whose opening quote is at `start`.
std::size_t end_of_toml_string(std::string_view text, std::size_t start) {
  const char quote = text[start];
  const std::string triple(3, quote);
  const bool is_multiline = text.substr(start).starts_with(triple);
  for (auto at = start + (is_multiline ? triple.size() : 1); at < text.size(); ++at) {
    if (quote == '"' && text[at] == '\\')
      ++at;
    else if (!is_multiline && (text[at] == quote || text[at] == '\n'))
      return at + 1;
    else if (is_multiline && text.substr(at).starts_with(triple))
      return text.find_first_not_of(quote, at); // the contents may end with quotes
  }
  return text.size();
}

} // namespace

std::optional<std::size_t> find_overlong_toml_key(std::string_view text) {
  constexpr std::string_view key_ends = "=,[]{}\n";
  std::size_t parts = 1;
  for (std::size_t at = 0; at < text.size();) {
    const char each = text[at];
    if (each == '.' && ++parts > toml_key_parts_max)
      return 1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, at), '\n'));
    if (key_ends.find(each) != std::string_view::npos)
      parts = 1;
    if (each == '"' || each == '\'')
      at = end_of_toml_string(text, at);
    else
      at = each == '#' ? text.find('\n', at) : at + 1;
  }
  return std::nullopt;
}

} // namespace signet
