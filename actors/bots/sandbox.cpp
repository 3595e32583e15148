#include "actors/bots/sandbox/sandbox.hpp"

#include "actors/bots/sandbox/bot_user.hpp"
#include "actors/bots/sandbox/call_filter.hpp"
#include "actors/bots/sandbox/file_rules.hpp"
#include "actors/bots/sandbox/language_runtimes.hpp"
#include "actors/bots/sandbox/limits.hpp"
#include "actors/bots/sandbox/program_archive.hpp"
#include "checkpoint_lines.hpp"
#include "row_lines.hpp"
#include "messages/util/child_process.hpp"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <grp.h>
#include <optional>
#include <signal.h>
#include <string_view>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

extern char** environ;

namespace signet {
namespace {

void limit(int what, std::uint64_t amount) {
  const rlimit both{amount, amount};
  if (::setrlimit(static_cast<__rlimit_resource>(what), &both) != 0)
    give_up("setrlimit", errno);
}

/// RLIMIT_DATA counts private memory once it is writable, so the address space that a runtime only reserves is free. The host
/// watches what this limit does not count: process_host.cpp.
void limit_memory([[maybe_unused]] std::uint64_t memory_bytes) {
#ifndef __SANITIZE_ADDRESS__  // its shadow memory alone is larger than any limit
  constexpr rlim_t usual_stack_bytes = 8U << 20;
  rlimit stack{};
  ::getrlimit(RLIMIT_STACK, &stack);
  stack.rlim_max = std::min<rlim_t>(stack.rlim_max, memory_bytes);
  stack.rlim_cur = std::min(stack.rlim_max, usual_stack_bytes);  // also the default size of each thread's stack
  if (::setrlimit(RLIMIT_STACK, &stack) != 0)
    give_up("setrlimit", errno);
  limit(RLIMIT_DATA, memory_bytes);
#endif
}

/// If the machine runs out of memory, the kernel ends a bot rather than the node.
void volunteer_for_oom_killer() { std::ofstream{"/proc/self/oom_score_adj"} << 1'000; }

/// None unless this process is root. The lookup reads files that the sandbox closes, so it comes first.
std::optional<std::uint32_t> find_own_user(std::string_view bot) {
  if (::geteuid() != 0)
    return std::nullopt;
  const auto user = sandbox_user(bot);
  if (!user)
    give_up(user.error().context, EUSERS);
  return *user;
}

void leave_root(std::uint32_t user) {
  if (::setgroups(0, nullptr) != 0 || ::setresgid(user, user, user) != 0 || ::setresuid(user, user, user) != 0)
    give_up("changing the user", errno);
  limit(RLIMIT_NPROC, bot_threads_max);  // counts all of this user, so it makes sense only here
}

/// For the time after this a program could read what the node can.
void do_without_landlock() {
  const char* allowed = std::getenv(unconfined_bots_variable);
  const bool own_user = ::geteuid() == 0, trusted = allowed != nullptr && std::string_view{allowed} == "true";
  const std::string_view line =
    own_user ? "sandbox: this kernel has no Landlock; only a separate user account restricts this bot's file access\n"
    : trusted
      ? "sandbox: node.unconfined_bots is set: this bot can read the node's keys and messages, and damage its files\n"
      : "sandbox: not started: without Landlock this program could read the keys and messages of the user who starts it. Next: allow "
        "Landlock (Linux 5.13 or newer; landlock_create_ruleset in seccomp filters), or run the node as root, which gives each bot a "
        "user of its own. If you trust every bot as much as the node, set node.unconfined_bots = true in cluster.conf, and "
        "SIGNET_NODE_UNCONFINED_BOTS=true for signet's commands\n";
  [[maybe_unused]] auto written = ::write(STDERR_FILENO, line.data(), line.size());
  if (!own_user && !trusted)
    ::_exit(sandbox_failed);
}

/// The path of the program if it is a directory. Empty: it is a single file.
std::string find_own_directory() {
  if (struct stat about {}; ::fstat(sandbox_program_fd, &about) != 0 || !S_ISDIR(about.st_mode))
    return {};
  ::fcntl(sandbox_program_fd, F_SETFD, FD_CLOEXEC);
  std::error_code failed;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(sandbox_program_fd), failed);
  if (failed)
    give_up("finding the bot's directory", failed.value());
  return path;
}

/// Perl reads its script from the descriptor itself, whose position all processes of a bot would otherwise share.
void reopen_program() {
  const descriptor again{::open(("/proc/self/fd/" + std::to_string(sandbox_program_fd)).c_str(), O_RDONLY)};
  if (again)
    ::dup2(again.get(), sandbox_program_fd);
}

/// Enters the directory of a bot, and returns the command that starts it there.
std::vector<std::string> enter_own_directory(const std::string& path) {
  if (::chdir(path.c_str()) != 0)
    give_up(path, errno);
  std::vector<std::string> words;
  std::ifstream command{program_command_file};
  for (std::string word; std::getline(command, word, '\0');)
    words.push_back(word);
  if (words.empty())
    give_up("the bot's directory names no entry point", ENOEXEC);
  return words;
}

} // namespace

/// What the operator tells a bot: BOT_HTTP_LOOKUP__… for http_lookup. Two lines, so that a bot http does not see them.
std::string variables_of(std::string_view bot) {
  std::string out{"BOT_"};
  for (const char c : bot)
    out += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return out + "__";
}

std::vector<std::string> sandbox_arguments(const sandbox_rules& rules) {
  std::vector<std::string> out{sandbox_word, rules.bot, std::to_string(rules.memory_mib),
                               std::string{rules.network ? "network" : "no-network"} + (rules.has_checkpoints ? "+checkpoints" : "") +
                                 (rules.has_low_priority ? "+low-priority" : "") +
                                 (rules.reads_rows ? "+rows:" : ":") + rules.files,
                               std::to_string(::getpid())};
  out.insert(out.end(), rules.arguments.begin(), rules.arguments.end());
  return out;
}

descriptor hold_program(const std::string& name, bytes_view program) {
  constexpr unsigned flags = MFD_CLOEXEC | MFD_ALLOW_SEALING, executable = 0x10;  // MFD_EXEC: needed where vm.memfd_noexec is 1
  descriptor file{::memfd_create(name.c_str(), flags | executable)};
  if (!file && errno == EINVAL)  // before Linux 6.3
    file = descriptor{::memfd_create(name.c_str(), flags)};
  bool good = static_cast<bool>(file);
  while (good && !program.empty()) {
    const auto n = ::write(file.get(), program.data(), program.size());
    good = n >= 0 || errno == EINTR;
    program = program.subspan(n > 0 ? static_cast<std::size_t>(n) : 0);
  }
  if (!good || ::fchmod(file.get(), 0555) != 0 || ::fcntl(file.get(), F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0) {
    const int why = errno;
    file.close();
    errno = why;
  }
  return file;
}

std::string name_files_now() {
  std::string out;
  for (const char* path : name_files)
    if (struct stat about {}; ::stat(path, &about) == 0)
      out += std::to_string(about.st_dev) + ":" + std::to_string(about.st_ino) + " ";
  return out;
}

int enter_sandbox(int argc, char** argv) {
  if (argc < 6)
    give_up("only the node can start this command", EINVAL);
  const std::string bot = argv[2];
  const auto memory_mib = std::strtoull(argv[3], nullptr, 10);
  const std::string grants = argv[4], files = grants.substr(std::min(grants.find(':'), grants.size() - 1) + 1);
  const bool network = grants.starts_with("network"), reads_rows = grants.substr(0, grants.find(':')).ends_with("+rows");
  const bool has_checkpoints = grants.find("+checkpoints") < grants.find(':');
  if (constexpr int low_priority = 10; grants.find("+low-priority") < grants.find(':'))
    ::setpriority(PRIO_PROCESS, 0, low_priority);  // EACCES: it is lower already
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
    give_up("prctl", errno);
  if (std::to_string(::getppid()) != argv[5])
    ::_exit(sandbox_failed);  // the node has gone already
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
    give_up("prctl", errno);
  (void)::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);  // EINVAL: this kernel has none
  const auto own_user = find_own_user(bot);
  // Whatever the node had open is not for the bot.
  ::fcntl(sandbox_started_fd, F_SETFD, FD_CLOEXEC);
  ::close(sandbox_files_fd);
  if (!reads_rows)
    ::close(sandbox_rows_fd);
  if (::syscall(SYS_close_range, sandbox_checkpoints_fd + (has_checkpoints ? 1 : 0), ~0U, 0) != 0)
    give_up("closing the node's files", errno);
  if (::chdir("/") != 0)
    give_up("chdir", errno);
  ::umask(077);
  volunteer_for_oom_killer();
  limit(RLIMIT_CORE, 0);
  limit(RLIMIT_NOFILE, bot_open_files_limit());
  limit(RLIMIT_FSIZE, 0);
  const auto directory = find_own_directory();
  if (directory.empty())
    reopen_program();
  if (!files.empty() && ::dup2(::open(files.c_str(), O_PATH | O_DIRECTORY), sandbox_files_fd) < 0)
    give_up(files, errno);
  const bool has_landlock = restrict_files({.own_directory = directory, .attachments = files, .network = network});
  if (!has_landlock)
    do_without_landlock();
  if (own_user)
    leave_root(*own_user);
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)  // changing the user has taken it away
    give_up("prctl", errno);
  restrict_calls({.network = network, .has_landlock = has_landlock, .memory_bytes = memory_mib << 20});
  auto variables = runtime_variables(memory_mib, directory);
  if (reads_rows)
    variables.push_back(std::string{bots::rows_variable} + "=" + std::to_string(sandbox_rows_fd));
  if (has_checkpoints)
    variables.push_back(std::string{bots::checkpoints_variable} + "=" + std::to_string(sandbox_checkpoints_fd));
  const auto own = variables_of(bot);
  for (char** each = environ; *each != nullptr; ++each)
    if (std::string_view{*each}.starts_with(own))
      variables.emplace_back(*each);
  auto words = directory.empty() ? std::vector{bot} : enter_own_directory(directory);
  words.insert(words.end(), argv + 6, argv + argc);
  const auto arguments = exec_pointers(words), environment = exec_pointers(variables);
  limit_memory(memory_mib << 20);
  if (directory.empty())
    ::syscall(SYS_execveat, sandbox_program_fd, "", arguments.data(), environment.data(), AT_EMPTY_PATH);
  else
    ::execve(arguments[0], arguments.data(), environment.data());
  give_up("starting the program", errno);
}

} // namespace signet
