// A BOT AS A PROGRAM: linked with a file that holds a SIGNET_BOT, this serves its turns as signet/turn_json.hpp says.
// It needs no file, no /proc and no locale: a node runs it locked up.
//
// Exit codes, as those of signet: 0 the input has ended · 70 the bot contradicts itself · 71 reading or writing failed
// · 73 a flag or a request makes no sense.

#include "program/last_words.hpp"
#include "program/serve.hpp"
#include "signet/turn_json.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <charconv>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <iterator>
#include <span>
#include <system_error>

#ifdef __SANITIZE_ADDRESS__
/// In the sandbox it cannot look for leaks, which it does by tracing, nor read the variables that would tell it not to.
extern "C" const char* __asan_default_options() { return "detect_leaks=0"; }
#endif

namespace {

using namespace signet::bots;

constexpr int exit_internal = 70, exit_io = 71, exit_configuration = 73;

struct flags {
  std::string bot;
  bool describe = false, show_state = false, shapes = false, help = false;
  std::optional<std::uint64_t> witness;
};

std::uint64_t read_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size())
    throw std::invalid_argument{"--witness takes a whole number: 0 changes nothing, and any other value varies the clock and the order "
                                "of memory addresses"};
  return number;
}

flags read_flags(std::span<char*> words) {
  flags out;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (word == "--describe")
      out.describe = true;
    else if (word == "--show-state")
      out.show_state = true;
    else if (word == "--shapes")
      out.shapes = true;
    else if (word == "--help" || word == "-h")
      out.help = true;
    else if (word == "--bot" && i + 1 < words.size())
      out.bot = words[++i];
    else if (word == "--witness" && i + 1 < words.size())
      out.witness = read_number(words[++i]);
    else
      throw std::invalid_argument{"unknown argument; the options are --describe, --show-state, --shapes, --bot NAME, --witness NUMBER "
                                  "and --help"};
  }
  return out;
}

const program& choose(const std::string& name) {
  std::string names;
  const program* found = nullptr;
  for (const auto get : registration::all()) {
    const auto& one = get();
    names += " " + one.manifest().name;
    if (name.empty() || one.manifest().name == name)
      found = &one;
  }
  if (found && (!name.empty() || registration::all().size() == 1))
    return *found;
  if (names.empty())
    throw std::invalid_argument{"this program contains no bot; link a file with a SIGNET_BOT"};
  throw std::invalid_argument{"choose a bot of this program with --bot NAME:" + names};
}

void explain(const program& bot, const char* file) {
  std::cout << bot.manifest().name << " is a bot for Signet. A node runs it:\n"
            << "  signet bot run " << file << "      here, to try it\n"
            << "  signet bot deploy " << file << "   in a cluster\n"
            << "  " << file << " --describe          prints the bot's manifest\n"
            << "If standard input is not a terminal, it answers requests, one JSON line each.\n";
}

struct protocol {
  int in, out;
};

/// Takes standard input and output away from the bot: what it prints joins its log, what it reads has ended. Numbers below 3
/// are left to it even where they were closed.
protocol take_protocol() {
  const protocol taken{fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3), fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3)};
  int ended[2];
  if (taken.in < 0 || taken.out < 0 || pipe(ended) < 0)
    throw std::system_error{errno, std::generic_category(), "standard input and output"};
  close(ended[1]);
  dup2(ended[0], STDIN_FILENO);
  close(ended[0]);
  dup2(STDERR_FILENO, STDOUT_FILENO);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  return taken;
}

int run(std::span<char*> words) {
  const auto wanted = read_flags(words.subspan(1));
  const auto& bot = choose(wanted.bot);
  if (wanted.describe) {
    std::cout << to_text(bot.manifest()) << "\n";
  } else if (wanted.shapes) {
    std::cout << show_shapes() << "\n";
  } else if (wanted.show_state) {
    const std::string state{std::istreambuf_iterator<char>{std::cin}, {}};
    std::cout << show_state(signet::as_bytes(state)) << "\n";
  } else if (wanted.help || (words.size() == 1 && isatty(STDIN_FILENO))) {
    explain(bot, words.front());
  } else {
    const auto [in, out] = take_protocol();
    std::signal(SIGPIPE, SIG_IGN);  // a service that hangs up on a handler is an error there, not the end of the bot
    leave_last_words(bot.manifest().name);
    serve(bot, in, out, wanted.witness);
  }
  return 0;
}

int fail(int code, std::string_view name, std::string_view why) {
  std::cerr << name << ": " << why << "\n";
  return code;
}

} // namespace

int main(int count, char** words) {
  const std::string_view file = count > 0 ? words[0] : "bot";
  const auto name = file.substr(file.rfind('/') + 1);
  try {
    return run({words, static_cast<std::size_t>(count)});
  } catch (const std::invalid_argument& why) {
    return fail(exit_configuration, name, why.what());
  } catch (const std::system_error& why) {
    return fail(exit_io, name, why.what());
  } catch (const std::exception& why) {
    return fail(exit_internal, name, why.what());
  }
}
