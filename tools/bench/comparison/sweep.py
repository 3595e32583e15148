"""The section `sweep`: the rate of each client setting, from which the section `cluster` takes the best."""
from . import aims, clusters
from .clusters import ATOMIC, FAST, SIDES, SIGNET, SYNCED, UNSYNCED, Client, Workload, measure, report_peer, running
from .figures import print_table
from .plan import Plan
from .replication import rate_row

# The messages that all publishers together keep in flight.
IN_FLIGHT = (1_024, 4_096, 16_384)
SIGNET_BATCHES = (64, 256, 1_024)
SIGNET_WINDOW_MAX = 32
ATOMIC_BATCH = 256
# JetStream divides this number among the fast-ingest publishers of a stream, and acknowledges at least that often.
FAST_BATCH = 500

prepare = clusters.prepare


def clients_for(pairs: int) -> tuple[Client, ...]:
    def windows(batch: int) -> list[int]:
        return [max(1, round(total / pairs / batch)) for total in IN_FLIGHT]

    clients = [
        Client(SIGNET, min(window, SIGNET_WINDOW_MAX), batch) for batch in SIGNET_BATCHES for window in windows(batch)
    ]
    for side in SYNCED, UNSYNCED:
        clients += [Client(side, window) for window in windows(1)]
        clients += [Client(side, window, ATOMIC_BATCH, ATOMIC) for window in windows(ATOMIC_BATCH)]
        clients += [Client(side, window, FAST_BATCH // pairs, FAST) for window in windows(FAST_BATCH // pairs)]
    return tuple(dict.fromkeys(clients))


def run(plan: Plan) -> aims.Results:
    with running(SIDES) as sides:
        report_peer(sides)
        for pairs in 1, 10:
            work = Workload(f"{pairs} → {pairs}", clients_for(pairs), pairs)
            rounds = measure(sides, work, plan)
            print_table([rate_row(work, rounds, client) for client in work.clients])
    return {}
