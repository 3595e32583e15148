"""The system calls of a bot: what is not listed fails with ENOSYS, and what 0.3.0 refused keeps its errno."""
import fcntl
import json
import shutil
import socket
import unittest

from raw_calls import number_of
from tests.system.bots.sandboxed import Sandboxed, UnprivilegedNode
from tests.system.bots.system_calls import members

REFUSED_WITH_EPERM = """
    ptrace process_vm_readv process_vm_writev kcmp mount umount2 pivot_root chroot unshare setns bpf perf_event_open
    userfaultfd keyctl add_key request_key init_module finit_module delete_module kexec_load reboot swapon swapoff
    open_by_handle_at io_uring_setup fork vfork truncate chmod fchmod fchmodat fchmodat2 chown lchown fchown fchownat
    utime utimes futimesat utimensat setxattr lsetxattr fsetxattr setxattrat removexattr lremovexattr fremovexattr
    removexattrat file_setattr shmget msgget semget mq_open tkill rt_sigqueueinfo rt_tgsigqueueinfo pidfd_open
    pidfd_getfd pidfd_send_signal setpriority ioprio_set""".split()
# systemd allows these to a service. They would reach other processes, shared objects or the whole machine.
NOT_FOR_BOTS = """
    clone3 openat2 fallocate sync syncfs io_setup io_uring_enter shmat shmctl msgsnd msgctl semop semctl mq_unlink
    process_madvise migrate_pages move_pages get_robust_list name_to_handle_at personality vmsplice capset""".split()
BEYOND_SYSTEMD = {"seccomp", "mincore", "landlock_create_ruleset", "landlock_add_rule", "landlock_restrict_self"}
BEYOND_SYSTEMD |= {"pkey_alloc", "pkey_free", "pkey_mprotect"}
BEYOND_SYSTEMD |= {"map_shadow_stack", "futex_wake", "futex_wait", "futex_requeue", "mseal"}
BEYOND_SYSTEMD |= {"uretprobe", "uprobe"}  # the kernel exempts these from filters
NO_PROCESS = 0x7FFFFFFF


class Calls(Sandboxed):
    network = False

    def setUp(self):
        self.start(UnprivilegedNode())
        self.deploy_evaluator(network=self.network)

    def check(self, calls, *expected):
        answer = self.answer(f"import json, raw_calls; answer = json.dumps(raw_calls.errors_of({calls!r}))")
        errors = zip(calls, json.loads(answer), strict=True)
        self.assertEqual([(call, error) for call, error in errors if error not in expected], [])

    def check_with_invalid_arguments(self, names, *expected):
        self.check([(name, *[-1] * 6) for name in sorted(names) if number_of(name) >= 0], *expected)

    def test_refusals_keep_their_errno(self):
        self.check_with_invalid_arguments(REFUSED_WITH_EPERM, "EPERM")
        aimed = "kill tgkill prlimit64 sched_setaffinity sched_setscheduler sched_setparam sched_setattr".split()
        self.check([(name, NO_PROCESS, 0, 0, 0) for name in aimed], "EPERM")
        self.check([("fcntl", -1, command, 0) for command in (fcntl.F_SETOWN, fcntl.F_SETSIG, 15)], "EPERM")
        self.check([("ioctl", -1, 0x8901, 0), ("ioctl", -1, 0x8902, 0), ("prctl", 1, 0), ("clone", 17, 0)], "EPERM")
        self.check([("socket", family, 1, 0) for family in (1, 16, 17, 38, 40)], "EPERM")
        self.check([("socketpair", 1, kind, 0, 0) for kind in (2, 3)], "EPERM")
        self.check([("mmap", 0, 4096, 3, 0x122, -1, 0)], "EPERM")
        self.check([("mmap", 0, 1 << 30, 3, 0x21, -1, 0)], "ENOMEM")
        self.check([("mkdirat", -100, b"new", 0), ("unlinkat", -100, b"bot", 0)], "EACCES")
        self.check([("openat", -100, b"bot", 1)], "EACCES")
        self.check([("mkdirat", -100, b".", 0)], "EEXIST")
        self.check([("unlinkat", -100, b"missing", 0)], "ENOENT")

    def test_unlisted_calls_and_commands_fail_with_enosys(self):
        self.check_with_invalid_arguments(NOT_FOR_BOTS, "ENOSYS")
        set_flags, push_input, set_tracer, tipc = 0x40086602, 0x5412, 0x59616D61, 30
        self.check([("ioctl", -1, set_flags, 0), ("ioctl", -1, push_input, 0), ("prctl", set_tracer, 0)], "ENOSYS")
        self.check([("fcntl", -1, fcntl.F_SETLEASE, 0), ("socketpair", tipc, 1, 0, 0)], "ENOSYS")
        recent_but_allowed = {453, 454, 455, 456, 462}
        known = {number_of(name) for name in REFUSED_WITH_EPERM} | recent_but_allowed
        self.check([(number, *[-1] * 6) for number in range(450, 512) if number not in known], "ENOSYS")

    @unittest.skipUnless(shutil.which("systemd-analyze"), "needs systemd's groups of system calls")
    def test_a_bot_may_call_less_than_a_system_service(self):
        names = members("@known") - members("@system-service") - BEYOND_SYSTEMD
        self.assertGreater(len(names), 50)
        self.check_with_invalid_arguments(names, "EPERM", "ENOSYS")

    def test_ordinary_libraries_work(self):
        for statements in (
            "import asyncio; asyncio.run(asyncio.to_thread(len, ''))",
            "import os, secrets, uuid; secrets.token_bytes(), uuid.uuid4(), os.cpu_count(), os.times(), os.uname()",
            "import signal; signal.signal(14, lambda *_: 0); signal.setitimer(0, 0.2); signal.pause()",
            "import os, shutil, sys; sys.stdin.isatty(); shutil.get_terminal_size(); os.makedirs('.', exist_ok=True)",
            "import sqlite3; sqlite3.connect(':memory:').execute('create table t (x)')",
            "import fcntl; fcntl.lockf(open('bot'), fcntl.LOCK_SH)",
            "import ctypes; assert ctypes.CFUNCTYPE(ctypes.c_int)(lambda: 7)() == 7",
        ):
            self.assertEqual(self.answer(statements), "done", statements)

    def test_connections(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            statements = f"import socket; socket.create_connection(('localhost', {server.getsockname()[1]})).close()"
            self.assertEqual(self.answer(statements), "done" if self.network else "PermissionError")


class CallsWithNetwork(Calls):
    network = True

    def test_it_can_listen_and_use_datagrams(self):
        statements = """import socket
server = socket.create_server(('127.0.0.1', 0))
socket.create_connection(server.getsockname()).sendfile(open('bot', 'rb'), count=2)
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.bind(('127.0.0.1', 0))
datagrams.sendto(server.accept()[0].recv(2), datagrams.getsockname())
answer = datagrams.recv(2).decode(), socket.if_nametoindex('lo')"""
        self.assertEqual(self.answer(statements), "('#!', 1)")


if __name__ == "__main__":
    unittest.main()
