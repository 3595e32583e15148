#include "tools/cli/messages/input_lines.hpp"

#include "messages/envelope/batch.hpp"
#include "messages/envelope/saved_text.hpp"
#include "messages/util/file_io.hpp"

#include <array>
#include <poll.h>
#include <sstream>
#include <unistd.h>

namespace signet::cli {
namespace {

/// More than the largest message takes.
constexpr std::size_t pending_input_bytes_max = 512 << 10;

} // namespace

result<std::vector<std::string>> line_splitter::split(std::string_view block) {
  const bool is_start = line_count_ == 0;
  is_binary_ = is_binary_ || !is_utf8_text(as_bytes(block));
  // Lines in UTF-16 would be cut in the middle of a character, whatever their type.
  const bool has_utf16_mark = is_start && (block.starts_with("\xFF\xFE") || block.starts_with("\xFE\xFF"));
  if (is_binary_ && (is_text_ || has_utf16_mark))
    return fail(ec::configuration, "standard input is not UTF-8 text; save it as UTF-8. Nothing " +
                                       (is_start ? "" : "after line " + std::to_string(line_count_) + " ") +
                                       "was sent");
  const bool is_start_of_text = is_start && !is_binary_;
  const char line_end = is_start_of_text && block.find('\n') == std::string_view::npos ? '\r' : '\n';
  std::istringstream lines{std::string{is_start_of_text ? as_text(without_utf8_mark(as_bytes(block))) : block}};
  std::vector<std::string> out;
  for (std::string line; std::getline(lines, line, line_end);) {
    if (!is_binary_ && line.ends_with('\r'))
      line.pop_back();
    out.push_back(line);
  }
  line_count_ += out.size();
  return out;
}

status line_reader::fill(std::chrono::milliseconds timeout) {
  std::array<char, 65'536> chunk{};
  for (auto wait_ms = static_cast<int>(timeout.count()); !has_ended_ && pending_.size() < pending_input_bytes_max;
       wait_ms = 0) {
    pollfd input{descriptor_, POLLIN, 0};
    const int ready = ::poll(&input, 1, wait_ms);
    if (ready == 0)
      break;
    const auto size = ready < 0 ? -1 : ::read(descriptor_, chunk.data(), chunk.size());
    if (size < 0)
      return errno == EINTR || errno == EAGAIN ? status{} : io_failure("reading standard input");
    has_ended_ = size == 0;
    pending_.append(chunk.data(), static_cast<std::size_t>(size));
  }
  return {};
}

result<std::vector<std::string>> line_reader::read(std::chrono::milliseconds timeout) {
  if (const auto filled = fill(timeout); !filled)
    return std::unexpected(filled.error());
  const auto size = has_ended_ ? pending_.size() : pending_.rfind('\n') + 1;
  if (size == 0 && pending_.size() >= pending_input_bytes_max)
    return fail(ec::too_large, "line " + std::to_string(splitter_.line_count() + 1) + " of standard input exceeds " +
                                   std::to_string(body_bytes_max) + " bytes; send it with --file");
  if (size == 0)
    return {};
  auto lines = splitter_.split(std::string_view{pending_}.substr(0, size));
  pending_.erase(0, size);
  return lines;
}

} // namespace signet::cli
