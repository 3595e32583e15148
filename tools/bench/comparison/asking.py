"""Runs request-and-reply loads in Node.js, and measures the CPU time of the processes that take part."""
import contextlib
import dataclasses
import json
import pathlib
import subprocess
import threading
from typing import Iterator, Mapping, NamedTuple

from . import cpu
from .figures import Run

SCRIPTS = pathlib.Path(__file__).parent / "javascript"
TIMEOUT_S = 300


class Load(NamedTuple):
    title: str
    users: int = 50
    text: str = "1"
    operations: int = 1  # The steps or calls in one request. Rates and CPU times count these.


@dataclasses.dataclass
class System:
    """Servers with their client process, which lasts for all runs, so that Node.js keeps its compiled code."""

    client: subprocess.Popen[str]
    servers: list[int]
    handlers: list[int]  # Descendants of the servers also count as handlers.

    def pids(self) -> list[int]:
        return [self.client.pid, *self.servers, *self.handlers]

    def cpu_seconds(self) -> dict[str, float]:
        servers = cpu.own_seconds(self.servers)
        handlers = cpu.seconds_with_descendants(self.servers + self.handlers) - servers
        return {"server": servers, "handler": handlers, "client": cpu.own_seconds([self.client.pid])}

    def ask(self, load: Load, seconds: float = 0, operations: int = 0) -> Run:
        """Keeps the users busy for at least that long, and for at least that many operations."""
        assert self.client.stdin and self.client.stdout
        order = {"users": load.users, "text": load.text, "seconds": seconds, "requests": operations / load.operations}
        watchdog = threading.Timer(TIMEOUT_S + seconds, self.client.kill)
        before = self.cpu_seconds()
        watchdog.start()
        try:
            print(json.dumps(order), file=self.client.stdin, flush=True)
            result = self.client.stdout.readline()
        finally:
            watchdog.cancel()
        if not result:
            raise RuntimeError(f"the client exited with {self.client.wait()}: a reply was wrong or did not arrive")
        run = json.loads(result)
        done = run["replies"] * load.operations
        costs = {f"{part}_us": 1e6 * (used - before[part]) / done for part, used in self.cpu_seconds().items()}
        return {**run, **costs, "per_s": done / run["seconds"]}


@contextlib.contextmanager
def connected(
    command: list[object], servers: list[int], handlers: list[int], environment: Mapping[str, str] | None = None
) -> Iterator[System]:
    """`command` starts one of the clients in `SCRIPTS`."""
    pipe = subprocess.PIPE
    with subprocess.Popen(list(map(str, command)), stdin=pipe, stdout=pipe, text=True, env=environment) as client:
        try:
            yield System(client, servers, handlers)
        finally:
            client.kill()
