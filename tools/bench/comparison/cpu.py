"""The CPU time of processes, and of the systems that wait while another one is measured."""
import contextlib
import os
import pathlib
import time
from typing import Callable, Iterable, Mapping, Protocol

from .figures import Run, column, median

PARENT, OWN_TIMES, ALL_TIMES = 1, slice(11, 13), slice(11, 15)  # Fields of /proc/PID/stat, counted from the state.


def stat(pid: int) -> list[str]:
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def own_seconds(pids: Iterable[int]) -> float:
    return sum(int(ticks) for pid in pids for ticks in stat(pid)[OWN_TIMES]) / os.sysconf("SC_CLK_TCK")


def seconds_with_descendants(pids: Iterable[int]) -> float:
    """Includes the descendants that have exited. A process that is listed and also a descendant counts once."""
    processes = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            processes[pid] = stat(pid)
    family = list(pids)
    for parent in family:
        family += [pid for pid, fields in processes.items() if int(fields[PARENT]) == parent and pid not in family]
    return sum(int(ticks) for pid in family for ticks in processes[pid][ALL_TIMES]) / os.sysconf("SC_CLK_TCK")


class Processes(Protocol):
    def pids(self) -> list[int]:
        ...


def beside_the_others(side: str, systems: Mapping[str, Processes], measure: Callable[[], Run]) -> Run:
    """Adds `idle_cores` to the run: the CPU time that the other sides used meanwhile, for each second."""
    others = [pid for name, system in systems.items() if name != side for pid in system.pids()]
    os.sync()  # Otherwise the kernel would write another side's unsynced data during this run.
    before, began = seconds_with_descendants(others), time.monotonic()
    run = measure()
    return {**run, "idle_cores": (seconds_with_descendants(others) - before) / (time.monotonic() - began)}


def report_idle_cost(runs: Mapping[str, list[Run]]) -> None:
    shares = (f"{median(column(each, 'idle_cores'), 0, 0.01)} % beside {side}" for side, each in runs.items())
    print(f"\nThe waiting systems used this share of a core: {'; '.join(shares)}.", flush=True)
