// The arguments with which an allowed call is refused, and the calls that fail with another errno than ENOSYS. Programs
// can depend on these errno values, so they do not change.
#include "actors/bots/sandbox/call_filter.hpp"

#include <asm/sockios.h>
#include <cerrno>
#include <fcntl.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace signet {
namespace {

void forbid_calls(call_filter& filter, std::initializer_list<int> calls, call_filter::conditions when = {}) {
  for (const int call : calls)
    filter.refuse(call, EPERM, when);
}

void refuse_administration(call_filter& filter) {
  forbid_calls(filter, {SCMP_SYS(mount), SCMP_SYS(umount2), SCMP_SYS(pivot_root), SCMP_SYS(chroot), SCMP_SYS(unshare),
                        SCMP_SYS(setns), SCMP_SYS(open_by_handle_at)});
  forbid_calls(filter, {SCMP_SYS(bpf), SCMP_SYS(perf_event_open), SCMP_SYS(userfaultfd), SCMP_SYS(io_uring_setup)});
  forbid_calls(filter, {SCMP_SYS(keyctl), SCMP_SYS(add_key), SCMP_SYS(request_key)});
  forbid_calls(filter, {SCMP_SYS(init_module), SCMP_SYS(finit_module), SCMP_SYS(delete_module), SCMP_SYS(kexec_load),
                        SCMP_SYS(reboot), SCMP_SYS(swapon), SCMP_SYS(swapoff)});
}

/// Landlock checks an open by its access mode. Mode 3 needs no right at all, and yields a descriptor of any file.
/// O_RDONLY with O_TRUNC empties a readable file unless the kernel has Landlock 3. The other two modes need the right
/// to write, which is checked before the file is truncated. openat2 is not allowed, because a filter cannot read its
/// flags.
void refuse_unchecked_opens(call_filter& filter) {
  for (const auto& [call, flags] : {std::pair{SCMP_SYS(open), 1U}, std::pair{SCMP_SYS(openat), 2U}}) {
    filter.refuse(call, EACCES, {argument_is(flags, O_ACCMODE, O_ACCMODE)});
    filter.refuse(call, EACCES, {argument_is(flags, O_RDONLY | O_TRUNC, O_ACCMODE | O_TRUNC)});
  }
}

/// Landlock does not restrict changes of metadata, and a node that is not root has the same user as its bots.
void refuse_file_changes(call_filter& filter) {
  constexpr int fchmodat2 = 452, setxattrat = 463, removexattrat = 466, file_setattr = 469; // not in libseccomp 2.5
  forbid_calls(filter, {SCMP_SYS(truncate), SCMP_SYS(chmod), SCMP_SYS(fchmod), SCMP_SYS(fchmodat), fchmodat2});
  forbid_calls(filter, {SCMP_SYS(chown), SCMP_SYS(lchown), SCMP_SYS(fchown), SCMP_SYS(fchownat)});
  forbid_calls(filter, {SCMP_SYS(utime), SCMP_SYS(utimes), SCMP_SYS(futimesat), SCMP_SYS(utimensat)});
  forbid_calls(filter, {SCMP_SYS(setxattr), SCMP_SYS(lsetxattr), SCMP_SYS(fsetxattr), setxattrat, file_setattr});
  forbid_calls(filter, {SCMP_SYS(removexattr), SCMP_SYS(lremovexattr), SCMP_SYS(fremovexattr), removexattrat});
}

void refuse_uncounted_memory(call_filter& filter, std::uint64_t memory_bytes) {
  // These objects outlive the process.
  forbid_calls(filter, {SCMP_SYS(shmget), SCMP_SYS(msgget), SCMP_SYS(semget), SCMP_SYS(mq_open)});
  // RLIMIT_DATA counts neither further stacks nor shared memory, which Python's mmap module uses by default.
  constexpr scmp_datum_t shared = MAP_SHARED | MAP_ANONYMOUS;
  filter.refuse(SCMP_SYS(mmap), EPERM, {argument_is(3, MAP_GROWSDOWN, MAP_GROWSDOWN)});
  filter.refuse(SCMP_SYS(mmap), ENOMEM, {{1, SCMP_CMP_GT, memory_bytes, 0}, argument_is(3, shared, shared)});
}

/// Threads are allowed. clone3 is not, because a filter cannot read its flags; the C library then uses clone.
void refuse_new_processes(call_filter& filter) {
  forbid_calls(filter, {SCMP_SYS(fork), SCMP_SYS(vfork)});
  filter.refuse(SCMP_SYS(clone), EPERM, {argument_is(0, 0, CLONE_THREAD)});
}

/// A local socket could reach the node's admin socket or the system log. One end of a datagram pair could, too.
void refuse_local_sockets(call_filter& filter, bool network) {
  if (!network)
    filter.refuse(SCMP_SYS(socket), EPERM);
  for (scmp_datum_t family = 0; network && family < AF_MAX; ++family)
    if (family != AF_INET && family != AF_INET6)
      filter.refuse(SCMP_SYS(socket), EPERM, {argument_is(0, family)});
  constexpr scmp_datum_t type_mask = 0xf;
  for (const scmp_datum_t connectionless : {SOCK_DGRAM, SOCK_RAW})
    filter.refuse(SCMP_SYS(socketpair), EPERM, {argument_is(1, connectionless, type_mask)});
}

void refuse_access_to_other_processes(call_filter& filter) {
  forbid_calls(filter, {SCMP_SYS(ptrace), SCMP_SYS(process_vm_readv), SCMP_SYS(process_vm_writev), SCMP_SYS(kcmp),
                        SCMP_SYS(pidfd_open), SCMP_SYS(pidfd_getfd)});
  forbid_calls(filter, {SCMP_SYS(kill), SCMP_SYS(tgkill)}, {argument_is_not(0, static_cast<scmp_datum_t>(::getpid()))});
  forbid_calls(filter,
               {SCMP_SYS(tkill), SCMP_SYS(rt_sigqueueinfo), SCMP_SYS(rt_tgsigqueueinfo), SCMP_SYS(pidfd_send_signal)});
  forbid_calls(filter, {SCMP_SYS(setpriority), SCMP_SYS(ioprio_set)});
  constexpr scmp_datum_t caller = 0;
  forbid_calls(filter,
               {SCMP_SYS(prlimit64), SCMP_SYS(sched_setaffinity), SCMP_SYS(sched_setscheduler),
                SCMP_SYS(sched_setparam), SCMP_SYS(sched_setattr)},
               {argument_is_not(0, caller)});
  // When a socket receives data, the kernel sends a chosen signal to the process that is set as its owner.
  for (const scmp_datum_t command : {F_SETOWN, F_SETOWN_EX, F_SETSIG})
    filter.refuse(SCMP_SYS(fcntl), EPERM, {argument_is(1, command)});
  for (const scmp_datum_t command : {FIOSETOWN, SIOCSPGRP})
    filter.refuse(SCMP_SYS(ioctl), EPERM, {argument_is(1, command)});
}

} // namespace

void forbid_network() {
  call_filter filter{SCMP_ACT_ALLOW};
  refuse_local_sockets(filter, false);
  forbid_calls(filter, {SCMP_SYS(io_uring_setup)}); // a ring can create sockets
  filter.load();
}

void add_refused_calls(call_filter& filter, const call_grants& grants) {
  refuse_administration(filter);
  refuse_unchecked_opens(filter);
  refuse_file_changes(filter);
  refuse_uncounted_memory(filter, grants.memory_bytes);
  refuse_new_processes(filter);
  refuse_local_sockets(filter, grants.network);
  refuse_access_to_other_processes(filter);
  filter.refuse(SCMP_SYS(prctl), EPERM, {argument_is(0, PR_SET_PDEATHSIG)}); // a bot must not outlive the node
}

} // namespace signet
