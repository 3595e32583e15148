#include "messages/util/safe_file_name.hpp"

#include <algorithm>

namespace signet {

std::string safe_file_name(std::string_view said) {
  constexpr std::size_t name_bytes_max = 200;
  said.remove_prefix(said.size() - std::min(said.size(), name_bytes_max)); // its end says what it is
  while (!said.empty() && (said.front() & 0xC0) == 0x80)
    said.remove_prefix(1);
  std::string out;
  while (!said.empty()) {
    const auto is_among = [&](std::string_view first, std::string_view last) {
      return said.substr(0, first.size()) >= first && said.substr(0, first.size()) <= last;
    };
    const std::size_t odd = is_among("\xE2\x80\xA8", "\xE2\x80\xAE") || is_among("\xE2\x81\xA6", "\xE2\x81\xA9") ? 3
                            : is_among("\xC2\x80", "\xC2\x9F")                                                   ? 2
                                                                                                                 : 0;
    const char c = said.front();
    const bool is_bad = odd > 0 || static_cast<unsigned char>(c) < ' ' ||
                        std::string_view{"/\\:*?\"<>|\x7F"}.find(c) != std::string_view::npos;
    out += is_bad || (out.empty() && (c == '.' || c == '-' || c == '~')) ? '_' : c;
    said.remove_prefix(std::clamp<std::size_t>(odd, 1, said.size()));
  }
  return out.empty() ? "file" : out;
}

} // namespace signet
