"""Delays every flush of a cluster's servers with the program in ../slow_flushes, and checks that this took effect."""
import contextlib
import os
import pathlib
import re
from typing import Iterable

from tests.system.support.commands import temporary_directory

from .figures import Run
from .programs import compiled

DELAY_US = 2_000
DELAYED_DESCRIPTORS = range(960, 1024)  # The range that the program reserves.
MAJORITY = 2


def program() -> pathlib.Path:
    return compiled("slow_flushes/main.cpp", "-lseccomp")


def synchronous_descriptors(pid: int) -> list[int]:
    found = []
    for info in pathlib.Path(f"/proc/{pid}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):
            (flags,) = re.findall(r"^flags:\s*(\d+)", info.read_text(), re.MULTILINE)
            if int(flags, 8) & os.O_DSYNC:
                found.append(int(info.name))
    return found


class SlowFlushes:
    def __init__(self) -> None:
        self.count_file = temporary_directory("flushes-") / "count"
        self.count_file.touch()
        self.command_prefix = [str(program()), str(DELAY_US), str(self.count_file)]

    def count(self) -> int:
        """The flushes that were delayed so far, in all servers together."""
        return self.count_file.stat().st_size


def check(run: Run, pids: Iterable[int]) -> None:
    """Raises unless the flushes of a run with one message at a time were delayed."""
    for pid in pids:
        if any(number not in DELAYED_DESCRIPTORS for number in synchronous_descriptors(pid)):
            raise RuntimeError(f"the server with process id {pid} has a synchronous file whose writes are not delayed")
    if run["flushes"] < MAJORITY:
        raise RuntimeError(f"only {run['flushes']:.1f} flushes were delayed for a message that a majority must sync")
    if run["ack"]["p50_us"] < DELAY_US:
        raise RuntimeError("messages were acknowledged sooner than a delayed flush can end")
