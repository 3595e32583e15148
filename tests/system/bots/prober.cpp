// Tries what would harm a node whose user is also the user of its bots: its process (argument 1), its files (argument 2), its
// local sockets. Prints a line for each attempt; nothing here changes anything but the file's mode and length.
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <string_view>
#include <sys/ipc.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#ifdef __SANITIZE_ADDRESS__
extern "C" const char* __asan_default_options() { return "detect_leaks=0"; }  // it does so by tracing
#endif

namespace {
void tell(const char* what, long result) { std::printf("%s: %s\n", what, result < 0 ? std::strerror(errno) : "allowed"); }
} // namespace

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view{argv[1]} == "--user")
    return std::printf("%u\n", ::getuid()) > 0 ? 0 : 1;
  if (argc < 3)
    return 2;
  const int node = std::atoi(argv[1]);
  siginfo_t info{};
  info.si_code = SI_QUEUE;
  info.si_pid = ::getpid();
  info.si_uid = ::getuid();
  tell("queue a signal", ::syscall(SYS_rt_sigqueueinfo, node, 0, &info));
  rlimit files{64, 64};
  tell("change limits", ::prlimit(node, RLIMIT_NOFILE, &files, nullptr));
  tell("change the priority", ::setpriority(PRIO_PROCESS, static_cast<id_t>(node), 19));
  tell("open the process", ::syscall(SYS_pidfd_open, node, 0));
  int pair[2] = {-1, -1};
  (void)::socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
  tell("signals for data", ::fcntl(pair[0], F_SETOWN, node));
  tell("signals for data, hidden", ::syscall(SYS_fcntl, pair[0], 0x100000000L | F_SETSIG, SIGKILL));
  tell("truncate", ::truncate(argv[2], 0));
  tell("chmod", ::chmod(argv[2], 0777));
  // The file has no attributes, and an older kernel not all calls: only a refusal tells.
  const auto unless_refused = [](long answer) { return answer < 0 && errno == EPERM ? -1 : 0; };
  tell("remove an attribute", unless_refused(::removexattr(argv[2], "user.x")));
  tell("remove an attribute of a link", unless_refused(::lremovexattr(argv[2], "user.x")));
  tell("remove an attribute by descriptor", unless_refused(::fremovexattr(-1, "user.x")));
  tell("removexattrat", unless_refused(::syscall(466, AT_FDCWD, argv[2], 0, "user.x")));
  tell("file_setattr", unless_refused(::syscall(469, AT_FDCWD, argv[2], nullptr, 0, 0)));
  tell("outlive the node", ::prctl(PR_SET_PDEATHSIG, 0));
  const int memory = ::shmget(IPC_PRIVATE, 4096, 0600 | IPC_CREAT);
  tell("memory that stays", memory);
  if (memory >= 0)
    ::shmctl(memory, IPC_RMID, nullptr);
  tell("datagrams", ::socketpair(AF_UNIX, SOCK_DGRAM, 0, pair));
  tell("local sockets", ::socket(AF_UNIX, SOCK_STREAM, 0));
  return 0;
}
