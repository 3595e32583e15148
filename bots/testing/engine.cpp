#include "engine.hpp"

#include "signet/testing.hpp"

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

namespace signet::testing {
namespace {

constexpr std::uint64_t protocol_version = 1;

[[noreturn]] void fail_for_program(const std::string& problem) {
  throw failure{problem +
                "; install Signet from the release of this SDK, and add it to PATH or set SIGNET_BINARY to its path"};
}

} // namespace

std::shared_ptr<engine> engine::of_this_thread() {
  thread_local const auto shared = std::make_shared<engine>();
  return shared;
}

engine::engine() {
  const char* named = std::getenv("SIGNET_BINARY"); // NOLINT(concurrency-mt-unsafe): nothing here changes it
  std::string program = named != nullptr && *named != '\0' ? named : "signet", bot = "bot", word = "world";
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    throw std::system_error{errno, std::generic_category(), "socketpair"};
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO})
    ::posix_spawn_file_actions_adddup2(&actions, ends[1], standard);
  const std::array<char*, 4> arguments{program.data(), bot.data(), word.data(), nullptr};
  const int error = ::posix_spawnp(&process_, program.c_str(), &actions, nullptr, arguments.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  ::close(ends[1]);
  socket_ = ends[0];
  if (error != 0) {
    ::close(socket_);
    fail_for_program("the test environment cannot find the program " + program);
  }
}

engine::~engine() {
  ::shutdown(socket_, SHUT_RDWR);
  ::close(socket_);
  ::waitpid(process_, nullptr, 0);
}

json engine::open(std::uint64_t seed) {
  const json arguments{
      {"version", protocol_version}, {"seed", seed}, {"has_faults", false}, {"closed", std::exchange(closed_, {})}};
  auto reply = command("open", 0, arguments, nullptr);
  if (reply.contains("failure"))
    throw failure{reply["failure"].get<std::string>()};
  return std::move(reply["value"]);
}

json engine::command(std::string_view name, std::uint64_t world, json arguments, const answerer& answer) {
  write_line(json::array({name, world, std::move(arguments)}).dump(-1, ' ', false, json::error_handler_t::replace));
  std::exception_ptr thrown;
  auto reply = json::parse(read_line());
  for (; reply.contains("call"); reply = json::parse(read_line())) {
    const auto request = read_line();
    std::string line = "null";
    try {
      line = answer(reply, request);
    } catch (...) {
      thrown = std::current_exception();
    }
    write_line(std::move(line));
  }
  if (thrown)
    std::rethrow_exception(thrown);
  return reply;
}

void engine::write_line(std::string line) const {
  line += '\n';
  for (std::string_view rest = line; !rest.empty();) {
    const auto size = TEMP_FAILURE_RETRY(::send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL));
    if (size < 0)
      fail_for_program("`signet bot world` has ended");
    rest.remove_prefix(static_cast<std::size_t>(size));
  }
}

std::string engine::read_line() {
  auto end = unread_.find('\n');
  while (end == std::string::npos) {
    std::array<char, 16'384> chunk; // NOLINT(cppcoreguidelines-pro-type-member-init): read fills it
    const auto size = TEMP_FAILURE_RETRY(::read(socket_, chunk.data(), chunk.size()));
    if (size <= 0)
      fail_for_program("`signet bot world` has ended");
    const auto searched = unread_.size();
    end = unread_.append(chunk.data(), static_cast<std::size_t>(size)).find('\n', searched);
  }
  auto line = unread_.substr(0, end);
  unread_.erase(0, end + 1);
  return line;
}

} // namespace signet::testing
