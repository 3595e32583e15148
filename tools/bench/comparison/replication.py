"""The section `cluster`: three Signet nodes against a JetStream stream with three replicas."""
import dataclasses
import subprocess
import tempfile
from typing import Any, Callable

from jetstream import JetStream

from . import aims
from .figures import Run, column, median, print_table, ratios, spread
from .plan import Plan, say
from .programs import PEERS, install_peer
from .servers import BATCH, SIZE, ThreeNodes, bench, verified

SIGNET, SYNCED, UNSYNCED = SIDES = ("Signet", "JetStream, synced", "JetStream, not synced")
NATS = PEERS / "nats-server"


@dataclasses.dataclass(frozen=True)
class Workload:
    title: str
    pairs: int = 1
    batch: int = 1
    windows: tuple[int, int, int] = (1, 1, 1)  # For each side, what a publisher keeps in flight.
    at_follower: bool = False

    def window(self, side: str) -> int:
        return self.windows[SIDES.index(side)]


AT_LEADER = Workload("at the leader")
AT_FOLLOWER = Workload("at a follower", at_follower=True)
ONE_PAIR = Workload("1 → 1, pipelined", batch=BATCH, windows=(32, 256, 500))
TEN_PAIRS = Workload("10 → 10, pipelined", pairs=10, batch=BATCH, windows=(4, 32, 100))
MANY_SENDERS = Workload("50 → 50, single messages", pairs=50, windows=(2, 2, 2))
LATENCIES = (AT_LEADER, AT_FOLLOWER)
RATES = (ONE_PAIR, TEN_PAIRS, MANY_SENDERS)
Figures = Callable[..., list[float]]


def prepare() -> None:
    install_peer("nats")


def load(servers: Any, work: Workload, window: int, plan: Plan) -> Run:
    if isinstance(servers, JetStream):
        return verified(servers.run(work.pairs, SIZE, window, plan.seconds, plan.warmup, work.at_follower))
    node = servers.followers()[0] if work.at_follower else servers.leader()
    return bench(node, pairs=work.pairs, batch=work.batch, window=window, seconds=plan.seconds, warmup=plan.warmup)


def start_jetstream(synced: bool) -> JetStream:
    """Three new servers occasionally keep answering "no suitable peers for placement", so they get a second start."""
    try:
        return JetStream(NATS, tempfile.mkdtemp(), synced)
    except RuntimeError as failure:
        say(f"{failure}; starting new servers")
        return JetStream(NATS, tempfile.mkdtemp(), synced)


def servers_of(side: str) -> Any:
    if side in (SYNCED, UNSYNCED):
        return start_jetstream(side == SYNCED)
    return ThreeNodes()


def measure(side: str, plan: Plan) -> dict[Workload, Run]:
    runs = {}
    with servers_of(side) as servers:
        for work in LATENCIES + RATES:
            before = sum(each.cpu_seconds() for each in servers.running())
            runs[work] = load(servers, work, work.window(side), plan)
            # This covers the whole run, with its logins and its warm-up.
            used = sum(each.cpu_seconds() for each in servers.running()) - before
            runs[work]["servers_us"] = 1e6 * used / runs[work]["received"]
    return runs


def against(peer: str, figures: Figures, side: str, work: Workload, *path: str) -> list[float]:
    return ratios(figures(side, work, *path), figures(peer, work, *path))


def latency_row(figures: Figures, side: str, work: Workload) -> dict[str, str]:
    return {
        "One message at a time": f"{work.title}, {side}",
        "Ack p50 ms": median(figures(side, work, "ack", "p50_us"), 2, 1e3),
        "Ack × synced": median(against(SYNCED, figures, side, work, "ack", "p50_us"), 2),
        "Ack × not synced": median(against(UNSYNCED, figures, side, work, "ack", "p50_us"), 2),
        "Ack p99 ms": median(figures(side, work, "ack", "p99_us"), 2, 1e3),
        "Delivery p50 ms": median(figures(side, work, "end_to_end", "p50_us"), 2, 1e3),
        "Delivery × synced": median(against(SYNCED, figures, side, work, "end_to_end", "p50_us"), 2),
        "CPU of all servers µs/msg": median(figures(side, work, "servers_us")),
    }


def rate_row(figures: Figures, side: str, work: Workload) -> dict[str, str]:
    unit = f" batches of {work.batch}" if side == SIGNET and work.batch > 1 else ""
    return {
        "Workload": f"{work.title}, {side}",
        "In flight per publisher": f"{work.window(side)}{unit}",
        "Acknowledged msg/s": median(figures(side, work, "acked_per_s")),
        "Min–max": spread(figures(side, work, "acked_per_s")),
        "× synced": median(against(SYNCED, figures, side, work, "acked_per_s"), 2),
        "× not synced": median(against(UNSYNCED, figures, side, work, "acked_per_s"), 2),
        "Ack p50 ms": median(figures(side, work, "ack", "p50_us"), 2, 1e3),
        "Ack p99 ms": median(figures(side, work, "ack", "p99_us"), 2, 1e3),
        "CPU of all servers µs/msg": median(figures(side, work, "servers_us"), 1),
    }


def run(plan: Plan) -> aims.Results:
    print("\nThe peer is", subprocess.check_output([NATS, "--version"], text=True).strip().replace(": v", " ") + ".")
    rounds = plan.alternate(SIDES, lambda side: measure(side, plan))

    def figures(side: str, work: Workload, *path: str) -> list[float]:
        return column((each[work] for each in rounds[side]), *path)

    print_table([latency_row(figures, side, work) for work in LATENCIES for side in SIDES])
    print_table([rate_row(figures, side, work) for work in RATES for side in SIDES])
    return {}
