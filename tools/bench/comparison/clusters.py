"""Three-node clusters of Signet and of JetStream, and one run of a load on either."""
import contextlib
import json
import pathlib
import subprocess
import tempfile
from typing import Any, Callable, Iterable, Iterator, NamedTuple

from jetstream import JetStream

from . import cpu, slow_flushes
from .figures import Run
from .plan import Plan, say
from .programs import PEERS, compiled, install_peer
from .servers import SIZE, ThreeNodes, bench, verified
from .slow_flushes import SlowFlushes

SIGNET, SYNCED, UNSYNCED = SIDES = ("Signet", "JetStream, synced", "JetStream, not synced")
ASYNC, ATOMIC, FAST = "async", "atomic", "fast"


class Client(NamedTuple):
    """How each publisher sends."""

    side: str
    window: int = 1  # The number of outstanding acknowledgements.
    batch: int = 1  # The number of messages for one acknowledgement.
    mode: str = ASYNC  # Only for JetStream; jetstream_load/clients.hpp explains the modes.

    def in_flight(self) -> str:
        if self.mode == FAST:
            return f"fast ingest, {self.window} × up to {self.batch}"
        if self.batch == 1:
            return f"{self.window:,}"
        return f"{self.window} {'atomic ' if self.mode == ATOMIC else ''}batches of {self.batch}"


class Workload(NamedTuple):
    title: str
    clients: tuple[Client, ...]
    pairs: int = 1
    at_follower: bool = False
    length: float = 1  # In units of `Plan.seconds`.


Rounds = dict[Client, list[Run]]


def generator() -> pathlib.Path:
    return compiled("jetstream_load/main.cpp")


def prepare() -> None:
    install_peer("nats")
    generator()
    slow_flushes.program()


def start_jetstream(command_prefix: list[str], synced: bool) -> JetStream:
    """Three new servers occasionally keep answering "no suitable peers for placement", so they get a second start."""
    command = [*command_prefix, PEERS / "nats-server"]
    try:
        return JetStream(command, tempfile.mkdtemp(), synced)
    except RuntimeError as failure:
        say(f"{failure}; starting new servers")
        return JetStream(command, tempfile.mkdtemp(), synced)


class Side:
    def __init__(self, servers: Any, slowing: SlowFlushes | None) -> None:
        self.servers, self.slowing = servers, slowing

    def pids(self) -> list[int]:
        return [each.process.pid for each in self.servers.running()]

    def load(self, work: Workload, client: Client, plan: Plan) -> Run:
        seconds = work.length * plan.seconds
        warmup = work.length * plan.warmup
        if isinstance(self.servers, JetStream):
            with self.servers.consumers(work.pairs, work.at_follower) as (port, names):
                command = [generator(), port, SIZE, client.mode, client.batch, client.window, warmup, seconds, *names]
                return self.with_costs(lambda: verified(json.loads(subprocess.check_output(list(map(str, command))))))
        node = self.servers.followers()[0] if work.at_follower else self.servers.leader()
        options = {"pairs": work.pairs, "batch": client.batch, "window": client.window}
        return self.with_costs(lambda: bench(node, **options, seconds=seconds, warmup=warmup))

    def with_costs(self, generate: Callable[[], Run]) -> Run:
        """The costs of the servers cover the generator's whole run, with its logins and its warm-up."""
        before = {pid: cpu.own_seconds([pid]) for pid in self.pids()}
        flushes_before = self.slowing.count() if self.slowing else 0
        run = generate()
        used_us = [1e6 * (cpu.own_seconds([pid]) - seconds) / run["received"] for pid, seconds in before.items()]
        run.update(servers_us=sum(used_us), busiest_us=max(used_us))
        if self.slowing:
            run["flushes"] = (self.slowing.count() - flushes_before) / run["received"]
            slow_flushes.check(run, self.pids())
        return run


@contextlib.contextmanager
def running(names: Iterable[str], slowed: bool = False) -> Iterator[dict[str, Side]]:
    with contextlib.ExitStack() as stack:
        sides = {}
        for name in names:
            slowing = SlowFlushes() if slowed else None
            prefix = slowing.command_prefix if slowing else []
            servers: Any = ThreeNodes(prefix) if name == SIGNET else start_jetstream(prefix, name == SYNCED)
            sides[name] = Side(stack.enter_context(servers), slowing)
        yield sides


def report_peer(sides: dict[str, Side]) -> None:
    print(f"\nThe peer is nats-server {sides[SYNCED].servers.version}.", flush=True)


def measure(sides: dict[str, Side], work: Workload, plan: Plan) -> Rounds:
    def load(client: Client) -> Run:
        return cpu.beside_the_others(client.side, sides, lambda: sides[client.side].load(work, client, plan))

    say(work.title)
    return plan.alternate(work.clients, load)
