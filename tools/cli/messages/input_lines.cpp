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

using namespace std::string_view_literals;

/// More than the largest message takes in UTF-16.
constexpr std::size_t pending_input_bytes_max = 512 << 10;
constexpr auto line_feed_utf16le = "\n\0"sv, line_feed_utf16be = "\0\n"sv;

/// The bytes that end a line in an input that begins like this.
std::string_view line_feed_of(std::string_view start, bool is_text) {
  if (is_marked_utf16(as_bytes(start)))
    return start[0] == '\xFF' ? line_feed_utf16le : line_feed_utf16be;
  if (!is_text || start.size() < 4)
    return "\n";
  if (start[1] == 0 && start[3] == 0)
    return line_feed_utf16le;
  return start[0] == 0 && start[2] == 0 ? line_feed_utf16be : "\n";
}

} // namespace

result<std::vector<std::string>> lines_of(const std::string& input, bool is_text) {
  const auto saved = as_bytes(input);
  const bool is_legacy = needs_legacy_encoding(saved);
  if (is_text && is_legacy && has_utf8_sequence(saved))
    return fail(ec::configuration, "standard input mixes UTF-8 with another encoding; save it as UTF-8");
  const bool is_binary = !is_text && !is_marked_utf16(saved) && (is_legacy || input.find('\0') != std::string::npos);
  const auto text = is_binary ? input : with_unix_line_ends(as_text(as_utf8(saved).view()));
  // as_utf8 leaves what it cannot convert as it is, ignores half a UTF-16 unit, and reads UTF-32 as UTF-16.
  const bool is_broken_utf16 =
      is_marked_utf16(saved) &&
      (saved.size() % 2 != 0 || text.find('\0') != std::string::npos || is_marked_utf16(as_bytes(text)));
  if (is_broken_utf16 || (!is_binary && needs_legacy_encoding(as_bytes(text))))
    return fail(ec::configuration,
                "the encoding of standard input is not valid UTF-8, UTF-16 or Windows-1252; save it as UTF-8");
  std::istringstream lines{text};
  std::vector<std::string> out;
  for (std::string line; std::getline(lines, line);)
    out.push_back(line);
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

std::size_t line_reader::complete_size(std::string_view line_feed) const {
  const auto unit = line_feed.size();
  auto end = pending_.size() / unit * unit;
  while (end > 0 && pending_.compare(end - unit, unit, line_feed) != 0)
    end -= unit;
  return end;
}

void line_reader::remember_encoding(const std::string& block, std::string_view line_feed) {
  if (line_feed.size() > 1) {
    sample_ = (line_feed == line_feed_utf16le ? "\xFF\xFE" : "\xFE\xFF") + std::string{line_feed};
    return;
  }
  sample_ = "    "; // so that nothing after it is taken for the beginning of UTF-16
  if (needs_legacy_encoding(as_bytes(block)))
    sample_ += "\xE9";
  else if (has_utf8_sequence(as_bytes(block)))
    sample_ += "\xC3\xA9";
  if (block.find('\0') != std::string::npos)
    sample_ += '\0';
  sample_ += '\n';
}

result<std::vector<std::string>> line_reader::read(std::chrono::milliseconds timeout) {
  if (const auto filled = fill(timeout); !filled)
    return tl::make_unexpected(filled.error());
  const auto line_feed = line_feed_of(sample_.empty() ? pending_ : sample_, is_text_);
  const auto size = has_ended_ ? pending_.size() : complete_size(line_feed);
  if (size == 0 && pending_.size() >= pending_input_bytes_max)
    return fail(ec::too_large, "line " + std::to_string(line_count_ + 1) + " of standard input exceeds " +
                                   std::to_string(body_bytes_max) + " bytes; send it with --file");
  if (size == 0)
    return {};
  const auto block = sample_ + pending_.substr(0, size);
  auto lines = lines_of(block, is_text_);
  if (!lines)
    return fail(lines.error(),
                lines.error().context + (line_count_ == 0
                                             ? ". Nothing was sent"
                                             : ". Nothing after line " + std::to_string(line_count_) + " was sent"));
  if (!sample_.empty())
    lines->erase(lines->begin());
  line_count_ += lines->size();
  pending_.erase(0, size);
  remember_encoding(block, line_feed);
  return lines;
}

} // namespace signet::cli
