"""Runs a request-and-reply load in Node.js, and measures the CPU time of the processes that take part."""
import json
import os
import pathlib
import subprocess
import threading
from typing import NamedTuple

SCRIPTS = pathlib.Path(__file__).parent / "javascript"
TIMEOUT_S = 90


class Load(NamedTuple):
    seconds: float
    users: int = 50
    text: str = "1"


def cpu_seconds(pids: list[int]) -> float:
    stats = (pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in pids)
    return sum(int(fields[11]) + int(fields[12]) for fields in stats) / os.sysconf("SC_CLK_TCK")


def descendants(pid: int) -> list[int]:
    listed = subprocess.run(["pgrep", "--parent", str(pid)], capture_output=True, text=True).stdout
    return [each for child in map(int, listed.split()) for each in (child, *descendants(child))]


def ask(command: list[object], wanted: Load, server: int, handler: int | None = None) -> dict[str, float]:
    """Without `handler`, the handlers run in the descendants of the server process."""
    # Node.js needs seconds to compile the hot code of a client or handler, so the warm-up is as long as the run.
    seconds = wanted.seconds
    arguments = [*command, wanted.text, wanted.users, seconds, seconds]
    with subprocess.Popen(list(map(str, arguments)), stdout=subprocess.PIPE, text=True) as load:
        assert load.stdout
        watchdog = threading.Timer(TIMEOUT_S + 2 * seconds, load.kill)
        watchdog.start()
        try:
            load.stdout.readline()
            parts = {"server": [server], "handler": [handler] if handler else descendants(server), "client": [load.pid]}
            before = {name: cpu_seconds(pids) for name, pids in parts.items()}
            result = load.stdout.readline()
            used = {name: cpu_seconds(pids) - before[name] for name, pids in parts.items()}
            code = load.wait()
        finally:
            watchdog.cancel()
            load.kill()
    if code != 0:
        raise RuntimeError(f"{command[1]} exited with {code}: a reply was wrong or did not arrive")
    run = json.loads(result)
    if not run["replies"]:
        raise RuntimeError(f"{command[1]} got no reply within {seconds:g} s; raise SECONDS_EACH")
    costs = {f"{name}_us": 1e6 * cpu / run["replies"] for name, cpu in used.items()}
    return {**run, **costs, "per_s": run["replies"] / run["seconds"]}
