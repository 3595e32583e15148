"""Makes system calls by name, past the C library. The test bots import this inside the sandbox."""
import ctypes
import errno

LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.syscall.restype = ctypes.c_long
SECCOMP = ctypes.CDLL("libseccomp.so.2")
# libseccomp 2.5 has no names for these.
RECENT = {"fchmodat2": 452, "setxattrat": 463, "removexattrat": 466, "file_setattr": 469}


def number_of(name):
    """Negative if this architecture has no such call."""
    return RECENT.get(name) or SECCOMP.seccomp_syscall_resolve_name(name.encode())


def call(name, *arguments):
    """Returns the result, or the negated errno."""
    number = name if isinstance(name, int) else number_of(name)
    if number < 0:
        return -errno.ENOSYS
    result = LIBC.syscall(*(ctypes.c_long(each) if isinstance(each, int) else each for each in (number, *arguments)))
    return -ctypes.get_errno() if result == -1 else result


def errors_of(calls):
    """For each call, a list of its name and its arguments, the name of its errno."""
    return [errno.errorcode.get(-call(*each), "allowed") for each in calls]
