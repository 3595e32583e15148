#pragma once
// Blocking reads and writes of lines.

#include "signet/turn_json.hpp"

#include <cerrno>
#include <system_error>
#include <unistd.h>

namespace signet::bots {

class line_reader {
public:
  explicit line_reader(int descriptor) : descriptor_{descriptor} {}

  /// Without its end. Nothing: the input has ended.
  std::optional<std::string> next() {
    for (;;) {
      if (const auto end = text_.find('\n', looked_at_); end != std::string::npos) {
        std::string line = text_.substr(0, end);
        text_.erase(0, end + 1);
        looked_at_ = 0;
        return line;
      }
      looked_at_ = text_.size();
      if (text_.size() > request_bytes_max)
        throw std::invalid_argument{"this line is longer than " + std::to_string(request_bytes_max) + " bytes"};
      if (!read_more())
        return text_.empty() ? std::nullopt : std::optional{std::exchange(text_, {})};
    }
  }

private:
  bool read_more() {
    std::array<char, 16'384> piece;
    ssize_t size = 0;
    do
      size = ::read(descriptor_, piece.data(), piece.size());
    while (size < 0 && errno == EINTR);
    if (size < 0)
      throw std::system_error{errno, std::generic_category(), "reading requests"};
    text_.append(piece.data(), static_cast<std::size_t>(size));
    return size > 0;
  }

  int descriptor_;
  std::string text_;
  std::size_t looked_at_ = 0; ///< no line ends before
};

inline void write_line(int descriptor, std::string line) {
  line += '\n';
  for (std::string_view rest = line; !rest.empty();) {
    const auto size = ::write(descriptor, rest.data(), rest.size());
    if (size < 0 && errno != EINTR)
      throw std::system_error{errno, std::generic_category(), "writing results"};
    rest.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  }
}

} // namespace signet::bots
