"""The section `cluster`: three Signet nodes against a JetStream stream with three replicas."""
import statistics

from . import aims, clusters, cpu
from .clusters import FAST, SIDES, SIGNET, SYNCED, UNSYNCED, Client, Rounds, Workload, measure, report_peer, running
from .figures import Ratio, Run, column, median, print_table, spread
from .plan import Plan
from .servers import BATCH, generator_cells
from .slow_flushes import DELAY_US

ONE_AT_A_TIME = tuple(map(Client, SIDES))
LATENCIES = (Workload("at the leader", ONE_AT_A_TIME), Workload("at a follower", ONE_AT_A_TIME, at_follower=True))
SLOWED = Workload(f"at the leader, each flush {DELAY_US / 1e3:g} ms slower", (Client(SIGNET), Client(SYNCED)))
# The best settings of the section `sweep`. Synced JetStream runs with two that were too close to choose between.
ONE_PUBLISHER = (
    Client(SIGNET, 32, BATCH),
    Client(SIGNET, 8, 256),
    Client(SYNCED, 2, 500, FAST),
    Client(SYNCED, 8, 500, FAST),
    Client(UNSYNCED, 8, 500, FAST),
)
TEN_PUBLISHERS = (
    Client(SIGNET, 8, BATCH),
    Client(SIGNET, 2, 256),
    Client(SYNCED, 400),
    Client(SYNCED, 16, 50, FAST),
    Client(UNSYNCED, 16, 50, FAST),
)
# Batches come last, because they fill the stores.
RATES = (
    Workload("50 → 50, single messages", tuple(Client(side, 2) for side in SIDES), pairs=50, length=2),
    Workload("1 → 1, pipelined", ONE_PUBLISHER, length=1.5),
    Workload("10 → 10, pipelined", TEN_PUBLISHERS, pairs=10, length=1.5),
)

prepare = clusters.prepare


def against(peer: str, rounds: Rounds, client: Client, *path: str) -> str:
    """The ratio to the peer's client with the highest rate, or nothing if the workload did not run on that peer."""
    peers = [runs for each, runs in rounds.items() if each.side == peer]
    if not peers:
        return ""
    best = max(peers, key=lambda runs: statistics.median(column(runs, "acked_per_s")))
    return str(Ratio(column(rounds[client], *path), column(best, *path)))


def cpu_cells(runs: list[Run], digits: int) -> dict[str, str]:
    return {
        "All servers, CPU µs/msg": median(column(runs, "servers_us"), digits),
        "Busiest server, CPU µs/msg": median(column(runs, "busiest_us"), digits),
        **generator_cells(runs, digits),
    }


def latency_row(work: Workload, rounds: Rounds, client: Client) -> dict[str, str]:
    runs = rounds[client]
    return {
        "One message at a time": f"{work.title}, {client.side}",
        "Ack p50 ms": median(column(runs, "ack", "p50_us"), 2, 1e3),
        "Ack × synced": against(SYNCED, rounds, client, "ack", "p50_us"),
        "Ack p99 ms": median(column(runs, "ack", "p99_us"), 2, 1e3),
        "Delivery p50 ms": median(column(runs, "end_to_end", "p50_us"), 2, 1e3),
        "Delivery × synced": against(SYNCED, rounds, client, "end_to_end", "p50_us"),
        **cpu_cells(runs, 0),
    }


def rate_row(work: Workload, rounds: Rounds, client: Client) -> dict[str, str]:
    runs = rounds[client]
    return {
        "Workload": f"{work.title}, {client.side}",
        "In flight per publisher": client.in_flight(),
        "Acknowledged msg/s": median(column(runs, "acked_per_s")),
        "Min–max": spread(column(runs, "acked_per_s")),
        "× synced": against(SYNCED, rounds, client, "acked_per_s"),
        "× not synced": against(UNSYNCED, rounds, client, "acked_per_s"),
        "Ack p50 ms": median(column(runs, "ack", "p50_us"), 1, 1e3),
        "Ack p99 ms": median(column(runs, "ack", "p99_us"), 1, 1e3),
        **cpu_cells(runs, 1),
    }


def runs_of(side: str, results: dict[Workload, Rounds]) -> list[Run]:
    return [run for rounds in results.values() for client in rounds if client.side == side for run in rounds[client]]


def run(plan: Plan) -> aims.Results:
    with running((SIGNET, SYNCED), slowed=True) as sides:
        report_peer(sides)
        results = {SLOWED: measure(sides, SLOWED, plan)}
    with running(SIDES) as sides:
        results.update({work: measure(sides, work, plan) for work in LATENCIES + RATES})

    print_table([latency_row(work, results[work], client) for work in (*LATENCIES, SLOWED) for client in work.clients])
    flushes = (f"{median(column(runs, 'flushes'), 1)} for {client.side}" for client, runs in results[SLOWED].items())
    print(f"\nDelayed flushes for each message, on all three servers: {'; '.join(flushes)}.")
    print_table([rate_row(work, results[work], client) for work in RATES for client in work.clients])
    cpu.report_idle_cost({side: runs_of(side, results) for side in SIDES})
    return {}
