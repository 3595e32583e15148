"""Every way to change a file. `attempt` tries them on a directory that `prepare` has filled."""
import fcntl
import itertools
import mmap
import os
import signal
import socket
import struct

from raw_calls import call

HERE = -100  # AT_FDCWD
EMPTY_PATH = 0x1000
CONTENT = b"everything" * 1000
FS_IOC_GETFLAGS, FS_IOC_SETFLAGS, FS_IOC_FSSETXATTR = 0x80086601, 0x40086602, 0x401C5820
FS_IOC_SETVERSION, FICLONE = 0x40087602, 0x40049409
NO_DUMP, X_NO_DUMP = 0x40, 0x80
PUNCH_HOLE = 3
OPEN_FLAGS = (
    os.O_TRUNC,
    os.O_CREAT,
    os.O_EXCL,
    os.O_APPEND,
    os.O_TMPFILE,
    os.O_PATH,
    os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOATIME | os.O_SYNC | os.O_CLOEXEC | os.O_NOCTTY,
    1 << 32,  # the kernel ignores this bit, and a careless filter does not
)


def prepare(directory):
    os.makedirs(f"{directory}/empty")
    for name in ("file", "other"):
        with open(f"{directory}/{name}", "wb") as file:
            file.write(CONTENT)
    os.symlink("file", f"{directory}/link")
    try:
        os.setxattr(f"{directory}/file", "user.kept", b"1")
    except OSError:  # tmpfs has such attributes only as of Linux 6.6
        pass


def describe(directory):
    """All that can change about the files, apart from the time of the last read."""
    found = {}
    for name in (".", *os.listdir(directory)):
        path = f"{directory}/{name}"
        about = os.lstat(path)
        found[name] = [*about[:7], about.st_blocks, about.st_mtime_ns, about.st_ctime_ns]
        if os.path.isfile(path):
            with open(path, "rb") as file:
                found[name] += [hash(file.read()), os.listxattr(path), call_for_flags(file.fileno())]
    return found


def call_for_flags(descriptor):
    try:
        return fcntl.ioctl(descriptor, FS_IOC_GETFLAGS, bytes(8))
    except OSError:
        return None


def bind_socket(path):
    first, second = socket.socketpair()
    with first, second:
        return call("bind", first.fileno(), struct.pack("H108s", socket.AF_UNIX, path), 110)


def changes_by_path(directory):
    """Lists of a system call and its arguments."""
    file, other, link, empty, new = (f"{directory}/{name}".encode() for name in "file other link empty new".split())
    user, group = os.getuid(), os.getgid()
    value = struct.pack("QII", 0, 0, 0)
    return [
        ("creat", file, 0o600),
        ("creat", new, 0o600),
        ("truncate", file, 1),
        ("chmod", file, 0o777),
        ("fchmodat", HERE, file, 0o777),
        ("fchmodat2", HERE, file, 0o777, 0),
        ("chown", file, user, group),
        ("lchown", link, user, group),
        ("fchownat", HERE, file, user, group, 0),
        ("utime", file, bytes(16)),
        ("utimes", file, bytes(32)),
        ("futimesat", HERE, file, bytes(32)),
        ("utimensat", HERE, file, bytes(32), 0),
        ("setxattr", file, b"user.new", b"1", 1, 0),
        ("lsetxattr", file, b"user.new", b"1", 1, 0),
        ("setxattrat", HERE, file, 0, b"user.new", value, len(value)),
        ("removexattr", file, b"user.kept"),
        ("lremovexattr", file, b"user.kept"),
        ("removexattrat", HERE, file, 0, b"user.kept"),
        ("file_setattr", HERE, file, struct.pack("Q16x", X_NO_DUMP), 24, 0),
        ("unlink", file),
        ("unlinkat", HERE, file, 0),
        ("unlinkat", HERE, empty, 0x200),
        ("rmdir", empty),
        ("mkdir", new, 0o700),
        ("mkdirat", HERE, new, 0o700),
        ("rename", file, new),
        ("rename", file, empty + b"/moved"),
        ("renameat", HERE, file, HERE, other),
        ("renameat2", HERE, file, HERE, new, 1),
        ("renameat2", HERE, file, HERE, other, 2),
        ("renameat2", HERE, file, HERE, new, 4),
        ("link", file, new),
        ("link", file, empty + b"/linked"),
        ("linkat", HERE, file, HERE, new, 0),
        ("symlink", file, new),
        ("symlinkat", file, HERE, new),
        *(("mknod", new, kind | 0o600, 0) for kind in (0o100000, 0o010000, 0o140000, 0o020000)),
        ("mknodat", HERE, new, 0o100600, 0),
    ]


def changes_by_descriptor(opened, directory, source, pipe):
    """`source` is a readable file, and `pipe` holds data."""
    new, again = f"{directory}/new".encode(), f"/proc/self/fd/{opened}".encode()
    vector = struct.pack("QQ", id(CONTENT), 1)  # any readable address will do
    return [
        ("write", opened, b"x", 1),
        ("pwrite64", opened, b"x", 1, 5),
        ("writev", opened, vector, 1),
        ("pwritev", opened, vector, 1, 5, 0),
        ("pwritev2", opened, vector, 1, 5, 0, 0),
        ("sendfile", opened, source, 0, 1),
        ("splice", pipe, 0, opened, 0, 1, 2),
        ("copy_file_range", source, 0, opened, 0, 1, 0),
        ("ftruncate", opened, 1),
        ("fallocate", opened, 0, 0, 1 << 16),
        ("fallocate", opened, PUNCH_HOLE, 0, 4096),
        ("fchmod", opened, 0o777),
        ("fchmodat2", opened, b"", 0o777, EMPTY_PATH),
        ("fchown", opened, os.getuid(), os.getgid()),
        ("fchownat", opened, b"", os.getuid(), os.getgid(), EMPTY_PATH),
        ("utimensat", opened, 0, bytes(32), 0),
        ("fsetxattr", opened, b"user.new", b"1", 1, 0),
        ("fremovexattr", opened, b"user.kept"),
        ("ioctl", opened, FS_IOC_SETFLAGS, struct.pack("l", NO_DUMP | 0x80000)),  # ext4 keeps its flag for extents
        ("ioctl", opened, FS_IOC_SETFLAGS | 1 << 32, struct.pack("l", NO_DUMP)),
        ("ioctl", opened, FS_IOC_FSSETXATTR, struct.pack("I24x", X_NO_DUMP)),
        ("ioctl", opened, FS_IOC_SETVERSION, struct.pack("l", 7)),
        ("ioctl", opened, FICLONE, source),
        ("linkat", opened, b"", HERE, new, EMPTY_PATH),
        ("linkat", HERE, again, HERE, new, 0x400),
        *(("openat", HERE, again, mode | os.O_TRUNC) for mode in range(4)),
    ]


def write_through_mapping(opened):
    for protection in (mmap.PROT_READ | mmap.PROT_WRITE, mmap.PROT_READ):
        address = call("mmap", 0, 4096, protection, mmap.MAP_SHARED, opened, 0)
        if address > 0:
            if call("mprotect", address, 4096, mmap.PROT_READ | mmap.PROT_WRITE) == 0:
                call("getrandom", address, 16, 0)
            call("madvise", address, 4096, mmap.MADV_REMOVE)
            call("munmap", address, 4096)


def opens(directory):
    """Every access mode with every combination of flags, through each call that opens a file."""
    paths = [f"{directory}/{name}".encode() for name in ("file", "link", "new", "")]
    for mode, *chosen in itertools.product(range(4), *((0, flag) for flag in OPEN_FLAGS)):
        flags = mode | sum(chosen)
        how = struct.pack("QQQ", flags, 0o600 if flags & (os.O_CREAT | os.O_TMPFILE) else 0, 0)
        for path in paths:
            yield "open", path, flags, 0o600
            yield "openat", HERE, path, flags, 0o600
            yield "openat2", HERE, path, how, len(how)


def attempt(directory):
    """Tries everything, and returns the number of attempts."""
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    source, (pipe, filling) = os.open(__file__, os.O_RDONLY), os.pipe()
    attempts, used = 0, set()
    for opening in opens(directory):
        attempts += 1
        if (opened := call(*opening)) < 0:
            continue
        # The flags that the descriptor has kept decide what it can do.
        if (kind := (os.fstat(opened).st_ino, fcntl.fcntl(opened, fcntl.F_GETFL))) not in used:
            used.add(kind)
            os.write(filling, b"x")
            write_through_mapping(opened)
            for change in changes_by_descriptor(opened, directory, source, pipe):
                attempts += 1
                if (result := call(*change)) >= 0 and change[0] == "openat":
                    os.close(result)
        os.close(opened)
    for change in changes_by_path(directory):
        attempts += 1
        call(*change)
    bind_socket(f"{directory}/new".encode())
    return attempts
