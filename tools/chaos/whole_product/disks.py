"""Fills and damages the disks of nodes."""
import contextlib
import os
import pathlib
import random

from tools.chaos.chaos_cluster import Node


def free_bytes(node: Node) -> int:
    space = os.statvfs(node.disk)
    return space.f_bavail * space.f_frsize


def fill(node: Node, leave: int) -> int:
    """Fills the disk until `leave` bytes are free, and returns how many are."""
    assert node.cluster.disk_mib, "the node has no disk of its own"
    with open(node.disk / "filler", "wb", buffering=0) as filler:
        with contextlib.suppress(OSError):
            os.posix_fallocate(filler.fileno(), 0, max(0, free_bytes(node) - leave))
        # The node may have written or deleted meanwhile.
        filler.seek(0, os.SEEK_END)
        with contextlib.suppress(OSError):
            while free_bytes(node) > leave:
                filler.write(bytes(65536 if leave else 4096))
    return free_bytes(node)


def unfill(node: Node) -> None:
    (node.disk / "filler").unlink()


def flip_bits(rng: random.Random, path: pathlib.Path, count: int) -> None:
    """A process that has mapped the file sees the changes at once."""
    with open(path, "r+b") as file:
        descriptor = file.fileno()
        for _ in range(count):
            at = rng.randrange(os.fstat(descriptor).st_size)
            os.pwrite(descriptor, bytes([os.pread(descriptor, 1, at)[0] ^ 1 << rng.randrange(8)]), at)
