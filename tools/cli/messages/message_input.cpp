#include "tools/cli/messages/message_input.hpp"

#include "messages/util/file_io.hpp"
#include "messages/util/typed_values.hpp"
#include "tools/cli/messages/input_lines.hpp"

#include <array>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace signet::cli {
namespace {

/// Lines that are read whole: more than the largest batch takes.
constexpr std::size_t whole_lines_bytes_max = 4 << 20;
/// All repetitions are in memory at once.
constexpr std::size_t repeated_bytes_max = 1 << 30;

/// Stops as soon as the input exceeds `bytes_max`.
result<std::string> read_standard_input(std::size_t bytes_max, std::string_view advice) {
  std::string out;
  std::array<char, 65'536> chunk{};
  for (ssize_t size = 0; (size = ::read(STDIN_FILENO, chunk.data(), chunk.size())) != 0;) {
    if (size < 0 && errno != EINTR)
      return io_failure("reading standard input; nothing was sent");
    out.append(chunk.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    if (out.size() > bytes_max)
      return fail(ec::too_large, "standard input exceeds " + std::to_string(bytes_max) +
                                     " bytes, so nothing was sent; " + std::string{advice});
  }
  return out;
}

result<std::string> input_of(const message_flags& flags) {
  if (flags.lines)
    return read_standard_input(whole_lines_bytes_max, "split it, or use signet send --lines without --count");
  if (flags.text == "-")
    return read_standard_input(body_bytes_max,
                               "use signet send with --file FILE, or with --lines for a message per line");
  return flags.text;
}

/// Reads nothing: a script may send an empty message while its own input is still open. `if_silent`: the answer for an
/// open pipe without data.
bool has_piped_input(bool if_silent) {
  constexpr int wait_ms = 200;
  if (struct stat about{}; ::fstat(STDIN_FILENO, &about) != 0 || S_ISCHR(about.st_mode))
    return false;
  if (pollfd input{STDIN_FILENO, POLLIN, 0}; ::poll(&input, 1, wait_ms) <= 0)
    return if_silent;
  int waiting = 0;
  return ::ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0;
}

} // namespace

bool streams_lines(const message_flags& flags) {
  return flags.lines && flags.count == 1 && (flags.text.empty() || flags.text == "-");
}

result<std::vector<std::string>> texts_of(const message_flags& flags) {
  if (flags.lines && !flags.text.empty() && flags.text != "-")
    return fail(ec::configuration, "--lines reads standard input, so TEXT would not be sent; give only one of them");
  // An empty message of another type than text can be a command to a bot.
  if (flags.lacks_text && !flags.lines && has_piped_input(flags.type == "text"))
    return fail(
        ec::configuration,
        R"(there is no TEXT, and standard input would be ignored. Give - to send standard input, or "" to send an empty message)");
  const auto input = input_of(flags);
  if (!input)
    return std::unexpected(input.error());
  const auto once = flags.lines ? line_splitter{flags.type == "text"}.split(*input) : std::vector{*input};
  if (!once)
    return std::unexpected(once.error());
  if (const auto count_max = repeated_bytes_max / (input->size() + (once->size() + 1) * sizeof(std::string));
      flags.count > count_max)
    return fail(ec::too_large,
                "--count can be at most " + std::to_string(count_max) + " for this input; nothing was sent");
  std::vector<std::string> out;
  for (std::uint32_t i = 0; i < flags.count; ++i)
    out.insert(out.end(), once->begin(), once->end());
  if (out.empty())
    return fail(ec::configuration, "nothing to send: the input has no lines, or --count is 0");
  return out;
}

result<std::vector<unsigned_message>> messages_of(const message_flags& flags, std::span<const std::string> texts) {
  const auto reply_to = flags.reply_to.empty() ? link{} : link::parse(flags.reply_to);
  if (!reply_to)
    return fail(ec::configuration, "--reply-to takes a link (64 hexadecimal digits), not \"" + flags.reply_to + "\"");
  const auto ttl_s = read_span(flags.expires);
  if (!ttl_s)
    return fail(ec::configuration, "--ttl: " + ttl_s.error().context);
  std::vector<unsigned_message> out;
  for (const auto& text : texts) {
    out.push_back(
        {flags.type, flags.content_type, flags.uploaded ? flags.uploaded->text : text, *reply_to, *ttl_s, {}});
    if (flags.uploaded)
      out.back().attach(*flags.uploaded);
  }
  return out;
}

} // namespace signet::cli
