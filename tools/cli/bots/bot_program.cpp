#include "tools/cli/bots/bot_program.hpp"

#include "actors/bots/sandbox/sandbox.hpp"
#include "actors/bots/sandbox/limits.hpp"
#include "actors/bots/sandbox/unpacked_program.hpp"
#include "json_fields.hpp"
#include "messages/entries/entries.hpp"
#include "signet/turn_json.hpp"
#include "messages/util/child_process.hpp"
#include "tools/cli/bots/bot_directory.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/client_library.hpp"
#include "tools/cli/bots/python_packaging.hpp"

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <iostream>
#include <fcntl.h>
#include <poll.h>
#include <sstream>
#include <sys/wait.h>
#include <unistd.h>

namespace signet::cli {
namespace {
constexpr std::size_t output_bytes_max = 1U << 20;
constexpr const char* describing_bot = "describe";
constexpr int command_not_found = 127;  ///< exit status of env and of shells
constexpr unsigned describe_seconds = bot_start_limit.count();
constexpr std::uint32_t describe_memory_mib = 1'024;
constexpr std::size_t state_text_bytes_max = output_bytes_max;

/// Reads until the end, or until `until`.
bool read_all(int from, std::string& into, std::chrono::steady_clock::time_point until) {
  char piece[4096];
  for (;;) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(until - std::chrono::steady_clock::now()).count();
    pollfd waits{from, POLLIN, 0};
    if (left <= 0 || (::poll(&waits, 1, static_cast<int>(left)) < 0 && errno != EINTR))
      return false;
    if (waits.revents == 0)
      continue;
    const auto n = ::read(from, piece, sizeof piece);
    if (n == 0)
      return true;
    if (n > 0 && into.size() < output_bytes_max)
      into.append(piece, static_cast<std::size_t>(n));
  }
}

/// One answer of a bot's program, in the sandbox where it will run: nobody trusts it yet.
result<finished_command> ask_program(bytes_view program, const std::string& argument, bytes_view input = {}) {
  const auto file = hold_program("program", program), given = hold_program("input", input);
  if (!file || !given)
    return fail(ec::io, "no memory for a copy of the program");
  ::lseek(given.get(), 0, SEEK_SET);
  const auto unpacked = unpacked_program::unpack(describing_bot, file, false);
  if (!unpacked)
    return std::unexpected(unpacked.error());
  auto command = sandbox_arguments({describing_bot, describe_memory_mib, false, {argument}});
  command.insert(command.begin(), "/proc/self/exe");
  // It may write to no file, and our standard error may be one. What does not fit the pipe is lost.
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
    return fail(ec::io, std::string{"pipe: "} + std::strerror(errno));
  descriptor said{ends[0]}, says{ends[1]};
  auto done = run_command(command, describe_seconds, (*unpacked ? (*unpacked)->directory() : file).get(), given.get(), says.get());
  says.close();
  std::string errors;
  read_all(said.get(), errors, std::chrono::steady_clock::now() + std::chrono::seconds{1});
  if (argument != "--shapes")  // programs need not know it
    std::cerr << harmless_lines(errors);
  if (done)
    done->limit = explain_limit(errors, describe_memory_mib);
  return done;
}

/// A program may print while it starts, so its manifest is either all of its output or the last line that holds an object.
bots::program_manifest find_manifest(const std::string& output) {
  try {
    return bots::read_manifest(output);
  } catch (const std::invalid_argument&) {
    std::istringstream lines{output};
    std::string last_object;
    for (std::string line; std::getline(lines, line);)
      if (line.starts_with('{') && line.find('}') != std::string::npos)
        last_object = line;
      else if (const auto start = line.find("{\"name\":"); start != std::string::npos && line.ends_with('}') && lines.peek() == EOF)
        last_object = line.substr(start);  // after a print without a newline
    if (last_object.empty())
      throw;
    return bots::read_manifest(last_object);
  }
}

/// Node.js tells an ES module by its file name, which a program that runs from memory does not have.
bool needs_file_name(const std::filesystem::path& file, bytes_view content) {
  const auto type = file.extension();
  return type == ".mjs" || ((type == ".js" || type == ".cjs") && !as_text(content).starts_with("#!"));
}
} // namespace

result<finished_command> run_command(const std::vector<std::string>& arguments, unsigned seconds, int program, int input, int errors) {
  int output[2];
  if (::pipe2(output, O_CLOEXEC) != 0)
    return fail(ec::io, std::string{"pipe: "} + std::strerror(errno));
  spawn_request request{arguments[0], arguments, {{input, STDIN_FILENO}, {output[1], STDOUT_FILENO}}};
  if (errors >= 0)
    request.descriptors.push_back({errors, STDERR_FILENO});
  if (program >= 0)
    request.descriptors.push_back({program, sandbox_program_fd});
  const auto child = spawn_process(std::move(request));
  ::close(output[1]);
  if (!child) {
    ::close(output[0]);
    return fail(child.error(), arguments[0] + ": " + child.error().context);
  }
  finished_command out;
  const bool ended = read_all(output[0], out.output, std::chrono::steady_clock::now() + std::chrono::seconds(seconds));
  ::close(output[0]);
  if (!ended)
    ::kill(*child, SIGKILL);
  int status = 0;
  while (::waitpid(*child, &status, 0) < 0 && errno == EINTR) {}
  if (!ended)
    return fail(ec::unknown_outcome, arguments[0] + " took longer than " + std::to_string(seconds) + " s");
  out.status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  return out;
}

result<bytes> read_program_file(const std::filesystem::path& file) {
  if (std::error_code absent; std::filesystem::is_directory(file, absent))
    return pack_bot_directory(file);
  auto content = read_file(file, program_bytes_max);
  if (!content && content.error().code == ec::not_found)
    return fail_explained(ec::not_found, "cannot read " + file.string() + ": no such file, or no permission to read it");
  if (content && needs_file_name(file, *content))
    return pack_javascript_file(*content, file.filename());
  if (const auto readable = content && file.extension() != ".py" ? check_interpreter_line(file, as_text(*content)) : status{}; !readable)
    return std::unexpected(readable.error());
  if (!content || file.extension() != ".py")
    return content;
  const auto& source = *content;
  const auto imports = [&](std::string_view how) {
    return as_text(source).substr(0, how.size() + 3).find(how) != std::string_view::npos || as_text(source).find("\n" + std::string{how}) != std::string_view::npos;
  };
  if (!imports("import signet_bot") && !imports("from signet_bot") && as_text(*content).starts_with("#!"))
    return content;
  // Python itself reads what a coding line announces, but no source with a zero byte.
  if (std::ranges::count(source, 0) > 0)
    return fail(ec::configuration, file.string() + " is not UTF-8 text; save it as UTF-8");
  return package_python_script(source, file.filename());
}

result<bots::program_manifest> describe_program(const std::filesystem::path& file) {
  const auto refuse = [&](const std::string& why) {
    return fail(ec::configuration, file.string() + " --describe " + why + ", so it is not a valid bot program (see docs/bots.md)");
  };
  const auto path = std::filesystem::absolute(file).string();
  const auto content = read_program_file(path);
  if (!content)
    return std::unexpected(content.error());
  if (file.extension() != ".py" && !is_program_archive(*content) && ::access(path.c_str(), X_OK) != 0) {
    const auto* hint = file.extension() == ".ts" ? "; for TypeScript, run npm run build and deploy the project's directory" : "";
    return fail(ec::configuration, path + " cannot be executed: " + std::strerror(errno) + hint);
  }
  const auto done = ask_program(*content, "--describe");
  if (!done && done.error().code == ec::unknown_outcome)
    return refuse("did not answer within the start limit of " + std::to_string(describe_seconds) + " s");
  if (!done)
    return refuse("did not answer (" + done.error().context + ")");
  if (done->status == sandbox_failed)
    return fail(ec::configuration, path + " was not started in a sandbox; the line above says why");
  if (done->status == command_not_found)
    return fail(ec::configuration, path + " needs an interpreter or a library that the sandbox does not find; install it under /usr, here and on "
        "every node (see docs/bots/sandbox.md)");
  if (done->status != 0 && !done->limit.empty())
    return fail(ec::configuration, file.string() + " --describe exited with status " + std::to_string(done->status) + "; " + done->limit +
        " (see docs/reference/bot-limits.md)");
  if (done->output.size() >= output_bytes_max)
    return refuse("exceeded the limit of " + std::to_string(output_bytes_max >> 20) + " MiB of standard output");
  if (done->status != 0) {
    const bool is_script = file.extension() == ".py" || needs_file_name(file, {});
    const auto* hint = is_script ? " (if it imports other files of yours, deploy the project's directory instead)" : "";
    return refuse("exited with status " + std::to_string(done->status) + hint);
  }
  if (done->output.empty() && file.extension() == ".py")
    return refuse("printed no manifest (a Python bot must end by calling bot.run())");
  try {
    return find_manifest(done->output);
  } catch (const std::invalid_argument& why) {
    const auto* hint = done->output.find('{') != std::string::npos ? " (docs/bots.md lists the manifest fields under \"Program options\")"
                       : file.extension() == ".py"                 ? " (a Python bot must call bot.run())"
                                                                   : "";
    return refuse(std::string{"printed an invalid manifest: "} + why.what() + hint);
  }
}

std::optional<std::string> find_changed_field(bytes_view before, bytes_view now) {
  using fields = std::map<std::string, std::map<std::string, std::string>>;
  const auto fields_of = [](bytes_view program) {
    try {
      return bots::parse_object(ask_program(program, "--shapes").value().output, output_bytes_max).get<fields>();
    } catch (const std::exception&) {
      return fields{};
    }
  };
  auto were = fields_of(before);
  for (auto& [place, is] : were.empty() ? fields{} : fields_of(now))
    if (auto& was = were[place]; !was.empty() && was != is)
      return harmless("field " + place.substr(place.find(' ') + 1) + " was " + was["name"] + " (" + was["type"] + ") and is now " + is["name"] + " (" +
                      is["type"] + ")");
  return std::nullopt;
}

result<nlohmann::json> show_state(bytes_view program, bytes_view state) {
  const auto done = ask_program(program, "--show-state", state);
  if (!done)
    return std::unexpected(done.error());
  if (done->status != 0)
    return fail(ec::configuration, "the bot program exited with status " + std::to_string(done->status) + " when asked to decode the state");
  try {
    return nlohmann::json(bots::parse_object(done->output, state_text_bytes_max));
  } catch (const std::invalid_argument& why) {
    return fail(ec::configuration, std::string{"the bot program's description of the state is "} + why.what());
  }
}

} // namespace signet::cli
