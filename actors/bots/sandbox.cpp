#include "actors/bots/sandbox.hpp"

#include "actors/bots/language_runtimes.hpp"
#include "actors/bots/program_archive.hpp"
#include "row_lines.hpp"

#include <algorithm>
#include <asm/sockios.h>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <grp.h>
#include <initializer_list>
#include <linux/landlock.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <string_view>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

extern char** environ;

namespace signet {
namespace {

[[noreturn]] void give_up(std::string_view what, int error) {
  const auto line = "sandbox: " + std::string{what} + ": " + std::strerror(error) + "\n";
  [[maybe_unused]] auto written = ::write(STDERR_FILENO, line.data(), line.size());
  ::_exit(sandbox_failed);
}

/// Of all processes that run one bot on this machine.
constexpr std::uint64_t threads_max = 1'024;

constexpr const char* name_files[] = {"/etc/resolv.conf", "/etc/hosts", "/etc/nsswitch.conf"};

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

void leave_root(std::string_view bot) {
  if (::geteuid() != 0)
    return;
  const auto user = sandbox_user(bot);
  if (::setgroups(0, nullptr) != 0 || ::setresgid(user, user, user) != 0 || ::setresuid(user, user, user) != 0)
    give_up("changing the user", errno);
  limit(RLIMIT_NPROC, threads_max);  // counts all of this user, so it makes sense only here
}

/// For the time after this a program could read what the node can.
void do_without_landlock() {
  const char* allowed = std::getenv(unconfined_bots_variable);
  const bool own_user = ::geteuid() == 0, trusted = allowed != nullptr && std::string_view{allowed} == "true";
  const std::string_view line =
    own_user ? "sandbox: this kernel has no Landlock; only a separate user account restricts this bot's file access\n"
    : trusted
      ? "sandbox: node.unconfined_bots is set: this bot can read the node's keys and messages\n"
      : "sandbox: not started: without Landlock this program could read the keys and messages of the user who starts it. Next: allow "
        "Landlock (Linux 5.13 or newer; landlock_create_ruleset in seccomp filters), or run the node as root, which gives each bot a "
        "user of its own. If you trust every bot as much as the node, set node.unconfined_bots = true in cluster.conf, and "
        "SIGNET_NODE_UNCONFINED_BOTS=true for signet's commands\n";
  [[maybe_unused]] auto written = ::write(STDERR_FILENO, line.data(), line.size());
  if (!own_user && !trusted)
    ::_exit(sandbox_failed);
}

/// What libraries and interpreters need to read. Everything else in the file system is closed, for writing all of it.
void close_files(const std::string& lent, const std::string& own_directory) {
  if (!lent.empty() && ::dup2(::open(lent.c_str(), O_PATH | O_DIRECTORY), sandbox_files_fd) < 0)
    give_up(lent, errno);
  landlock_ruleset_attr all{};
  all.handled_access_fs = (LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1;  // the first thirteen: the first version of Landlock
  const auto rules = static_cast<int>(::syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0));
  if (rules < 0)
    return do_without_landlock();
  const auto allow = [&](const char* path, std::uint64_t access) {
    const int fd = ::open(path, O_PATH | O_CLOEXEC);
    if (fd < 0)
      return;  // not on this system
    landlock_path_beneath_attr beneath{};
    beneath.allowed_access = access;
    beneath.parent_fd = fd;
    if (::syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &beneath, 0) != 0)
      give_up(path, errno);
    ::close(fd);
  };
  constexpr std::uint64_t read = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR;
  for (const char* path : {"/usr", "/lib", "/lib64", "/bin"})
    allow(path, read | LANDLOCK_ACCESS_FS_EXECUTE);
  allow("/etc/ssl/certs", read);  // its neighbour holds private keys
  for (const char* path : {"/etc/ld.so.cache", "/etc/localtime", "/etc/ssl/openssl.cnf", "/dev/urandom", "/dev/random", "/dev/zero"})
    allow(path, LANDLOCK_ACCESS_FS_READ_FILE);
  for (const char* path : name_files)
    allow(path, LANDLOCK_ACCESS_FS_READ_FILE);
  for (const auto& path : runtime_data_paths()) {
    std::error_code unreadable;
    allow(path.c_str(), std::filesystem::is_directory(path, unreadable) ? read : LANDLOCK_ACCESS_FS_READ_FILE);
  }
  allow(own_directory.c_str(), read | LANDLOCK_ACCESS_FS_EXECUTE);
#ifdef __SANITIZE_ADDRESS__  // its variables, and where the stack is that an exception leaves
  allow("/proc", read);
#endif
  allow(lent.c_str(), LANDLOCK_ACCESS_FS_READ_FILE);
  allow("/dev/null", LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE);
  if (::syscall(SYS_landlock_restrict_self, rules, 0) != 0)
    give_up("Landlock", errno);
  ::close(rules);
}

/// An argument of 32 bits: the kernel does not look at the upper half, and a program may write there what it likes.
scmp_arg_cmp is(unsigned argument, scmp_datum_t what, scmp_datum_t mask = 0xffffffff) {
  return {argument, SCMP_CMP_MASKED_EQ, mask, what};
}
scmp_arg_cmp is_not(unsigned argument, scmp_datum_t what) { return {argument, SCMP_CMP_NE, what, 0}; }

/// The network is IP. Local sockets would lead to the node's own, where its operator is believed, and to the system's log; a pair
/// of datagram sockets can send there too.
template <class Refuse>
void close_sockets(const Refuse& refuse, bool network) {
  if (!network) {
    refuse(SCMP_SYS(socket));
  } else {
    for (scmp_datum_t family = 0; family < AF_MAX; ++family)
      if (family != AF_INET && family != AF_INET6)
        refuse(SCMP_SYS(socket), {is(0, family)});
  }
  constexpr scmp_datum_t type_mask = 0xf;
  for (const scmp_datum_t connectionless : {SOCK_DGRAM, SOCK_RAW})
    refuse(SCMP_SYS(socketpair), {is(1, connectionless, type_mask)});
}

/// Signals to other processes, and their limits and priorities: a user of its own forbids them, and without one this does.
template <class Refuse>
void close_neighbours(const Refuse& refuse) {
  const auto self = static_cast<scmp_datum_t>(::getpid());
  refuse(SCMP_SYS(kill), {is_not(0, self)});
  refuse(SCMP_SYS(tgkill), {is_not(0, self)});
  for (const int call : {SCMP_SYS(tkill), SCMP_SYS(rt_sigqueueinfo), SCMP_SYS(rt_tgsigqueueinfo), SCMP_SYS(pidfd_open),
                         SCMP_SYS(pidfd_getfd), SCMP_SYS(pidfd_send_signal), SCMP_SYS(setpriority), SCMP_SYS(ioprio_set)})
    refuse(call);
  // 0 is the caller.
  for (const int call : {SCMP_SYS(prlimit64), SCMP_SYS(sched_setaffinity), SCMP_SYS(sched_setscheduler), SCMP_SYS(sched_setparam),
                         SCMP_SYS(sched_setattr)})
    refuse(call, {is_not(0, 0)});
  // The kernel sends a signal of one's choice to the owner of a socket that gets data: the node writes to this one.
  for (const scmp_datum_t command : {F_SETOWN, F_SETOWN_EX, F_SETSIG})
    refuse(SCMP_SYS(fcntl), {is(1, command)});
  for (const scmp_datum_t command : {FIOSETOWN, SIOCSPGRP})
    refuse(SCMP_SYS(ioctl), {is(1, command)});
  // It shall not outlive the node.
  refuse(SCMP_SYS(prctl), {is(0, PR_SET_PDEATHSIG)});
}

void close_system_calls(bool network, std::uint64_t memory_bytes) {
  const scmp_filter_ctx filter = ::seccomp_init(SCMP_ACT_ALLOW);
  if (filter == nullptr)
    give_up("seccomp", ENOMEM);
  const auto refuse = [&](int call, std::initializer_list<scmp_arg_cmp> when = {}, int error = EPERM) {
    const int rc = ::seccomp_rule_add_array(filter, SCMP_ACT_ERRNO(static_cast<std::uint16_t>(error)), call,
                                            static_cast<unsigned>(when.size()), when.size() == 0 ? nullptr : when.begin());
    if (rc != 0)
      give_up("seccomp", -rc);
  };
  for (const int call : {SCMP_SYS(ptrace), SCMP_SYS(process_vm_readv), SCMP_SYS(process_vm_writev), SCMP_SYS(kcmp),
                         SCMP_SYS(mount), SCMP_SYS(umount2), SCMP_SYS(pivot_root), SCMP_SYS(chroot), SCMP_SYS(unshare),
                         SCMP_SYS(setns), SCMP_SYS(bpf), SCMP_SYS(perf_event_open), SCMP_SYS(userfaultfd), SCMP_SYS(keyctl),
                         SCMP_SYS(add_key), SCMP_SYS(request_key), SCMP_SYS(init_module), SCMP_SYS(finit_module),
                         SCMP_SYS(delete_module), SCMP_SYS(kexec_load), SCMP_SYS(reboot), SCMP_SYS(swapon), SCMP_SYS(swapoff),
                         SCMP_SYS(open_by_handle_at), SCMP_SYS(io_uring_setup), SCMP_SYS(fork), SCMP_SYS(vfork)})
    refuse(call);
  // What Landlock lets everybody do to files whose path they know, and the node's belong to the same user if it is not root.
  constexpr int fchmodat2 = 452, setxattrat = 463, removexattrat = 466, file_setattr = 469;  // younger than this libseccomp
  for (const int call : {SCMP_SYS(truncate), SCMP_SYS(chmod), SCMP_SYS(fchmod), SCMP_SYS(fchmodat), fchmodat2, SCMP_SYS(chown),
                         SCMP_SYS(lchown), SCMP_SYS(fchown), SCMP_SYS(fchownat), SCMP_SYS(utime), SCMP_SYS(utimes),
                         SCMP_SYS(futimesat), SCMP_SYS(utimensat), SCMP_SYS(setxattr), SCMP_SYS(lsetxattr), SCMP_SYS(fsetxattr),
                         setxattrat, SCMP_SYS(removexattr), SCMP_SYS(lremovexattr), SCMP_SYS(fremovexattr), removexattrat, file_setattr})
    refuse(call);
  // Landlock checks an open by its access mode. Mode 3 asks for no right, and O_RDONLY for none to write, yet both can truncate.
  for (const auto& [call, flags] : {std::pair{SCMP_SYS(open), 1U}, std::pair{SCMP_SYS(openat), 2U}}) {
    refuse(call, {is(flags, O_ACCMODE, O_ACCMODE)}, EACCES);
    refuse(call, {is(flags, O_RDONLY | O_TRUNC, O_ACCMODE | O_TRUNC)}, EACCES);
  }
  refuse(SCMP_SYS(openat2), {}, ENOSYS);  // its flags are in memory, where a filter cannot read them
  // Memory that no limit of a process counts and that outlives it.
  for (const int call : {SCMP_SYS(shmget), SCMP_SYS(msgget), SCMP_SYS(semget), SCMP_SYS(mq_open)})
    refuse(call);
  // Mappings that RLIMIT_DATA does not count: further stacks, and shared memory, which Python's mmap module uses by default.
  constexpr scmp_datum_t shared_memory = MAP_SHARED | MAP_ANONYMOUS;
  refuse(SCMP_SYS(mmap), {is(3, MAP_GROWSDOWN, MAP_GROWSDOWN)});
  refuse(SCMP_SYS(mmap), {{1, SCMP_CMP_GT, memory_bytes, 0}, is(3, shared_memory, shared_memory)}, ENOMEM);
  // Threads, but no processes. The flags of clone3 stand in memory, where no filter sees them; libc then takes clone.
  refuse(SCMP_SYS(clone), {is(0, 0, CLONE_THREAD)});
  refuse(SCMP_SYS(clone3), {}, ENOSYS);
  close_sockets(refuse, network);
  close_neighbours(refuse);
  if (const int rc = ::seccomp_load(filter); rc != 0)
    give_up("seccomp", -rc);
  ::seccomp_release(filter);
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

std::vector<char*> exec_pointers(std::vector<std::string>& words) {
  std::vector<char*> out;
  for (auto& word : words)
    out.push_back(word.data());
  out.push_back(nullptr);
  return out;
}

/// From the range that systemd gives to dynamic users, which no package and no person has.
std::uint32_t sandbox_user(std::string_view bot) {
  std::uint32_t hash = 2166136261U;  // FNV-1a
  for (const char c : bot)
    hash = (hash ^ static_cast<std::uint8_t>(c)) * 16777619U;
  return 61184 + hash % (65520 - 61184);
}

/// What the operator tells a bot: BOT_HTTP_LOOKUP__… for http_lookup. Two lines, so that a bot http does not see them.
std::string variables_of(std::string_view bot) {
  std::string out{"BOT_"};
  for (const char c : bot)
    out += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return out + "__";
}

std::vector<std::string> sandbox_arguments(const sandbox_rules& rules) {
  std::vector<std::string> out{sandbox_word, rules.bot, std::to_string(rules.memory_mib),
                               std::string{rules.network ? "network" : "no-network"} + (rules.reads_rows ? "+rows:" : ":") + rules.files,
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
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
    give_up("prctl", errno);
  if (std::to_string(::getppid()) != argv[5])
    ::_exit(sandbox_failed);  // the node has gone already
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
    give_up("prctl", errno);
  (void)::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);  // EINVAL: this kernel has none
  // Whatever the node had open is not for the bot.
  ::fcntl(sandbox_started_fd, F_SETFD, FD_CLOEXEC);
  ::close(sandbox_files_fd);
  if (::syscall(SYS_close_range, sandbox_rows_fd + (reads_rows ? 1 : 0), ~0U, 0) != 0)
    give_up("closing the node's files", errno);
  if (::chdir("/") != 0)
    give_up("chdir", errno);
  ::umask(077);
  volunteer_for_oom_killer();
  limit(RLIMIT_CORE, 0);
  limit(RLIMIT_NOFILE, 64);
  limit(RLIMIT_FSIZE, 0);
  const auto directory = find_own_directory();
  if (directory.empty())
    reopen_program();
  close_files(files, directory);
  leave_root(bot);
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)  // changing the user has taken it away
    give_up("prctl", errno);
  close_system_calls(network, memory_mib << 20);
  auto variables = runtime_variables(memory_mib, directory);
  if (reads_rows)
    variables.push_back(std::string{bots::rows_variable} + "=" + std::to_string(sandbox_rows_fd));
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
