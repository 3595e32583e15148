#include "messages/util/child_process.hpp"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <thread>

namespace signet {
namespace {

std::vector<char*> null_terminated(std::vector<std::string>& texts) {
  std::vector<char*> out(texts.size() + 1);
  std::ranges::transform(texts, out.begin(), [](std::string& each) { return each.data(); });
  return out;
}

} // namespace

status child_process::start(const std::string& program, std::vector<std::string> words,
                            const std::map<std::string, std::string>& variables) {
  stop();
  output_ = descriptor{::memfd_create("child-output", MFD_CLOEXEC)};
  if (!output_)
    return fail(ec::io, std::string{"cannot create a file for its output: "} + std::strerror(errno));
  std::vector<std::string> assignments;
  assignments.reserve(variables.size());
  for (const auto& [name, content] : variables)
    assignments.emplace_back(name).append("=").append(content);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_adddup2(&files, output_.get(), STDOUT_FILENO);
  ::posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t how;
  ::posix_spawnattr_init(&how);
  sigset_t none;
  sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&how, &none);
  ::posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int failure = ::posix_spawnp(&child, program.c_str(), &files, &how, null_terminated(words).data(),
                                     null_terminated(assignments).data());
  ::posix_spawn_file_actions_destroy(&files);
  ::posix_spawnattr_destroy(&how);
  if (failure != 0)
    return fail(ec::io, "cannot start " + words.front() + ": " + std::strerror(failure));
  id_ = child;
  return {};
}

std::optional<child_process::outcome> child_process::wait(std::chrono::milliseconds timeout) {
  constexpr std::chrono::milliseconds poll_period{10};
  constexpr off_t output_bytes_max = 64 << 20;
  if (!is_running())
    return std::nullopt;
  int how = -1;
  for (; ::waitpid(id_, &how, WNOHANG) == 0; timeout -= poll_period) {
    if (timeout.count() <= 0)
      return std::nullopt;
    std::this_thread::sleep_for(poll_period);
  }
  id_ = 0;
  std::string text(
      static_cast<std::size_t>(std::clamp<off_t>(::lseek(output_.get(), 0, SEEK_END), 0, output_bytes_max)), '\0');
  if (::pread(output_.get(), text.data(), text.size(), 0) < 0)
    text.clear();
  output_.close();
  return outcome{how == 0, std::move(text)};
}

void child_process::stop() {
  for (int signal = SIGTERM; is_running(); signal = SIGKILL) {
    ::kill(id_, signal);
    wait(std::chrono::seconds{5});
  }
}

} // namespace signet
