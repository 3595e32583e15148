#include "messages/util/child_process.hpp"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace signet {
namespace {

void pass_descriptors(posix_spawn_file_actions_t& files, const std::vector<passed_descriptor>& descriptors) {
  int highest = STDERR_FILENO;
  for (const auto& each : descriptors) {
    if (each.ours < 0)
      ::posix_spawn_file_actions_addopen(&files, each.theirs, "/dev/null", O_RDWR, 0);
    else
      ::posix_spawn_file_actions_adddup2(&files, each.ours, each.theirs);
    highest = std::max(highest, each.theirs);
  }
  ::posix_spawn_file_actions_addclosefrom_np(&files, highest + 1);
}

void reset_signals(posix_spawnattr_t& how, bool is_isolated) {
  sigset_t none, all;
  sigemptyset(&none);
  sigfillset(&all);
  ::posix_spawnattr_setsigmask(&how, &none);
  ::posix_spawnattr_setsigdefault(&how, &all);
  ::posix_spawnattr_setpgroup(&how, 0);
  constexpr short isolated = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP;
  ::posix_spawnattr_setflags(&how, is_isolated ? isolated : short{POSIX_SPAWN_SETSIGMASK});
}

/// Reads the last bytes of a file, and closes it.
std::string take_end_of(descriptor file, off_t bytes_max) {
  const auto end = std::max<off_t>(::lseek(file.get(), 0, SEEK_END), 0), size = std::min(end, bytes_max);
  std::string text(static_cast<std::size_t>(size), '\0');
  return ::pread(file.get(), text.data(), text.size(), end - size) == size ? text : std::string{};
}

} // namespace

std::vector<char*> exec_pointers(std::vector<std::string>& words) {
  std::vector<char*> out(words.size() + 1);
  std::ranges::transform(words, out.begin(), [](std::string& each) { return each.data(); });
  return out;
}

result<pid_t> spawn_process(spawn_request request) {
  std::vector<std::string> assignments;
  if (request.variables)
    for (const auto& [name, content] : *request.variables)
      assignments.emplace_back(name).append("=").append(content);
  const auto arguments = exec_pointers(request.words), variables = exec_pointers(assignments);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  pass_descriptors(files, request.descriptors);
  posix_spawnattr_t how;
  ::posix_spawnattr_init(&how);
  reset_signals(how, request.is_isolated);
  pid_t child = 0;
  const int failure = ::posix_spawnp(&child, request.program.c_str(), &files, &how, arguments.data(),
                                     request.variables ? variables.data() : environ);
  ::posix_spawn_file_actions_destroy(&files);
  ::posix_spawnattr_destroy(&how);
  if (failure != 0)
    return fail(failure == ENOENT ? ec::not_found : ec::io, std::strerror(failure));
  return child;
}

status child_process::start(const std::string& program, std::vector<std::string> words,
                            const std::map<std::string, std::string>& variables) {
  stop();
  output_ = descriptor{::memfd_create("child-output", MFD_CLOEXEC)};
  errors_ = descriptor{::memfd_create("child-errors", MFD_CLOEXEC)};
  if (!output_ || !errors_)
    return fail(ec::io, std::string{"cannot create a file for its output: "} + std::strerror(errno));
  const auto name = words.front();
  const auto child = spawn_process(
      {.program = program,
       .words = std::move(words),
       .descriptors = {{-1, STDIN_FILENO}, {output_.get(), STDOUT_FILENO}, {errors_.get(), STDERR_FILENO}},
       .variables = variables});
  if (!child)
    return fail(ec::io, "cannot start " + name + ": " + child.error().context);
  id_ = *child;
  return {};
}

std::optional<child_process::outcome> child_process::wait(std::chrono::milliseconds timeout) {
  constexpr std::chrono::milliseconds poll_period{10};
  constexpr off_t output_bytes_max = 64 << 20, errors_bytes_max = 64 << 10;
  if (!is_running())
    return std::nullopt;
  int how = -1;
  for (; ::waitpid(id_, &how, WNOHANG) == 0; timeout -= poll_period) {
    if (timeout.count() <= 0)
      return std::nullopt;
    std::this_thread::sleep_for(poll_period);
  }
  id_ = 0;
  return outcome{how == 0, take_end_of(std::move(output_), output_bytes_max),
                 take_end_of(std::move(errors_), errors_bytes_max)};
}

void child_process::stop() {
  for (int signal = SIGTERM; is_running(); signal = SIGKILL) {
    ::kill(id_, signal);
    wait(std::chrono::seconds{5});
  }
}

} // namespace signet
