#include "messages/envelope/saved_text.hpp"

#include <algorithm>
#include <unistr.h>

namespace signet {

bool is_utf8_text(bytes_view saved) {
  return ::u8_check(saved.data(), saved.size()) == nullptr && std::ranges::count(saved, 0) == 0;
}

bytes_view without_utf8_mark(bytes_view saved) {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  return saved.subspan(as_text(saved).starts_with(mark) ? mark.size() : 0);
}

result<std::string_view> read_utf8_text(bytes_view saved, const std::string& name) {
  if (!is_utf8_text(saved))
    return fail(ec::configuration, name + " is not UTF-8 text; save it as UTF-8");
  return as_text(without_utf8_mark(saved));
}

std::string with_unix_line_ends(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  const bool has_line_feeds = text.find('\n') != std::string_view::npos;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\r' && !has_line_feeds)
      out += '\n';
    else if (text.substr(at, 2) != "\r\n")
      out += text[at];
  }
  return out;
}

} // namespace signet
