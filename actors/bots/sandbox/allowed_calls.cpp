// What a bot may call. The list is systemd's @system-service set without the calls that change files, act on other
// processes, or hold resources of the whole machine. docs/decisions/0039-the-sandbox-refuses-by-default.md says how to
// extend it.
#include "actors/bots/sandbox/call_filter.hpp"
#include "actors/bots/sandbox/give_up.hpp"

#include <cerrno>
#include <fcntl.h>
#include <linux/sockios.h>
#include <sstream>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>

namespace signet {
namespace {

constexpr const char* memory_calls =
    "brk mmap munmap mremap mprotect madvise mincore msync membarrier memfd_create mlock mlock2 mlockall munlock "
    "munlockall pkey_alloc pkey_free pkey_mprotect get_mempolicy";

constexpr const char* thread_calls =
    "clone execve execveat exit exit_group wait4 waitid futex futex_waitv rseq set_tid_address set_robust_list "
    "arch_prctl restart_syscall sched_yield sched_getaffinity sched_setaffinity sched_getattr sched_setattr "
    "sched_getparam sched_setparam sched_getscheduler sched_setscheduler sched_get_priority_max sched_get_priority_min "
    "sched_rr_get_interval";

constexpr const char* process_information_calls =
    "getpid getppid gettid getpgid getpgrp getsid getuid geteuid getresuid getgid getegid getresgid getgroups capget "
    "getcpu getpriority ioprio_get getrlimit getrusage times sysinfo uname getrandom";

/// A bot has no capabilities, so these calls can only give something up.
constexpr const char* own_process_calls =
    "setrlimit prlimit64 setpgid setsid umask setuid setreuid setresuid setgid setregid setresgid seccomp "
    "landlock_create_ruleset landlock_add_rule landlock_restrict_self";

constexpr const char* signal_calls =
    "kill tgkill rt_sigaction rt_sigprocmask rt_sigpending rt_sigreturn rt_sigsuspend rt_sigtimedwait sigaltstack "
    "signalfd signalfd4 pause";

constexpr const char* time_calls =
    "time gettimeofday clock_gettime clock_getres nanosleep clock_nanosleep alarm getitimer setitimer timer_create "
    "timer_delete timer_gettime timer_settime timer_getoverrun timerfd_create timerfd_gettime timerfd_settime";

constexpr const char* event_calls =
    "poll ppoll select pselect6 epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait epoll_pwait2 eventfd "
    "eventfd2 inotify_init inotify_init1 inotify_add_watch inotify_rm_watch";

/// Those that write need a descriptor that was opened for writing, and no file but /dev/null can be.
constexpr const char* descriptor_calls =
    "read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2 lseek close close_range dup dup2 dup3 "
    "pipe pipe2 sendfile splice copy_file_range ftruncate fsync fdatasync flock fadvise64 readahead";

constexpr const char* file_reading_calls =
    "open openat creat stat lstat fstat newfstatat statx statfs fstatfs access faccessat faccessat2 readlink "
    "readlinkat "
    "getdents getdents64 getcwd chdir fchdir getxattr lgetxattr fgetxattr listxattr llistxattr flistxattr";

/// Every version of Landlock refuses these. It does so after the path lookup, so a program still gets the EEXIST or
/// ENOENT that tells it that there is nothing to do.
constexpr const char* directory_changing_calls =
    "mkdir mkdirat rmdir unlink unlinkat rename renameat renameat2 link linkat symlink symlinkat mknod mknodat";

/// Standard input and output are a socket, so every bot needs these.
constexpr const char* connected_socket_calls =
    "sendto sendmsg sendmmsg recvfrom recvmsg recvmmsg shutdown getsockname getpeername getsockopt setsockopt";

constexpr const char* network_calls = "connect bind listen accept accept4";

void allow_named_calls(call_filter& filter, const char* names) {
  std::istringstream words{names};
  for (std::string name; words >> name;) {
    const int call = ::seccomp_syscall_resolve_name(name.c_str());
    if (call == __NR_SCMP_ERROR)
      give_up("seccomp: " + name, ENOSYS);
    filter.allow(call);
  }
}

/// libseccomp 2.5 has no names for these. Their numbers are the same on all architectures.
void allow_recent_calls(call_filter& filter) {
  constexpr int map_shadow_stack = 453, futex_wake = 454, futex_wait = 455, futex_requeue = 456, mseal = 462;
  for (const int call : {map_shadow_stack, futex_wake, futex_wait, futex_requeue, mseal})
    filter.allow(call);
}

void allow_commands(call_filter& filter, int call, unsigned argument, std::initializer_list<scmp_datum_t> commands) {
  for (const auto command : commands)
    filter.allow(call, {argument_is(argument, command)});
}

/// File systems have commands that change a file through a read-only descriptor, such as FS_IOC_SETFLAGS, and Landlock
/// restricts none of them.
void allow_ioctl_commands(call_filter& filter, bool network) {
  constexpr scmp_datum_t tcgets2 = _IOC(_IOC_READ, 'T', 0x2a, 44); // isatty() as of glibc 2.42
  allow_commands(filter, SCMP_SYS(ioctl), 1, {FIONBIO, FIONREAD, FIOCLEX, FIONCLEX, SIOCOUTQ, SIOCATMARK});
  allow_commands(filter, SCMP_SYS(ioctl), 1, {TCGETS, tcgets2, TIOCGWINSZ, TIOCGPGRP});
  if (network)
    allow_commands(filter, SCMP_SYS(ioctl), 1,
                   {SIOCOUTQNSD, SIOCGIFCONF, SIOCGIFNAME, SIOCGIFINDEX, SIOCGIFFLAGS, SIOCGIFMTU, SIOCGIFADDR,
                    SIOCGIFDSTADDR, SIOCGIFBRDADDR, SIOCGIFNETMASK, SIOCGIFHWADDR});
}

/// Leases are left out, because they make other processes wait when they open the file.
void allow_fcntl_commands(call_filter& filter) {
  allow_commands(filter, SCMP_SYS(fcntl), 1, {F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_SETFL});
  allow_commands(filter, SCMP_SYS(fcntl), 1, {F_GETLK, F_SETLK, F_SETLKW, F_OFD_GETLK, F_OFD_SETLK, F_OFD_SETLKW});
  allow_commands(filter, SCMP_SYS(fcntl), 1, {F_GETPIPE_SZ, F_SETPIPE_SZ, F_GET_SEALS, F_ADD_SEALS});
}

void allow_prctl_commands(call_filter& filter) {
  allow_commands(filter, SCMP_SYS(prctl), 0,
                 {PR_GET_NAME, PR_SET_NAME, PR_SET_VMA, PR_GET_DUMPABLE, PR_SET_DUMPABLE, PR_GET_PDEATHSIG,
                  PR_GET_TIMERSLACK, PR_SET_TIMERSLACK, PR_GET_THP_DISABLE, PR_SET_THP_DISABLE, PR_CAPBSET_READ,
                  PR_GET_NO_NEW_PRIVS, PR_SET_NO_NEW_PRIVS, PR_GET_SECCOMP, PR_SET_SECCOMP});
  // Runtimes on 64-bit Arm ask about the processor with these.
  allow_commands(filter, SCMP_SYS(prctl), 0,
                 {PR_SVE_GET_VL, PR_SVE_SET_VL, PR_GET_TAGGED_ADDR_CTRL, PR_SET_TAGGED_ADDR_CTRL});
}

} // namespace

void add_allowed_calls(call_filter& filter, const call_grants& grants) {
  for (const char* names : {memory_calls, thread_calls, process_information_calls, own_process_calls, signal_calls,
                            time_calls, event_calls, descriptor_calls, file_reading_calls, connected_socket_calls})
    allow_named_calls(filter, names);
  allow_recent_calls(filter);
  allow_ioctl_commands(filter, grants.network);
  allow_fcntl_commands(filter);
  allow_prctl_commands(filter);
  allow_commands(filter, SCMP_SYS(socketpair), 0, {AF_UNIX});
  if (grants.has_landlock)
    allow_named_calls(filter, directory_changing_calls);
  if (grants.network) {
    allow_commands(filter, SCMP_SYS(socket), 0, {AF_INET, AF_INET6});
    allow_named_calls(filter, network_calls);
  }
}

} // namespace signet
