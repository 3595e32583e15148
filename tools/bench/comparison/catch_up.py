"""The section `catch-up`: an empty node receives a log of entries with one message each."""
import time

from tests.system.support.processes import wait_for

from . import aims
from .figures import Run, column, median, print_table
from .plan import Plan
from .servers import ThreeNodes, bench

SENDERS = 16
CASES = {"leader not restarted": False, "leader restarted": True}


def measure(entries: int, restarts_leader: bool) -> Run:
    with ThreeNodes() as cluster:
        empty = cluster.followers()[0]
        empty.stop()
        held = empty.log()[-1]["index"]
        bench(
            cluster.leader(), pairs=SENDERS, batch=1, window=32, presign=True, messages=entries // SENDERS, timeout=60
        )
        if restarts_leader:
            others = cluster.running()
            for node in others:
                node.stop()
            for node in others:
                node.start()
        goal = cluster.leader().replica()["applied_index"]
        began = time.monotonic()
        empty.start()
        wait_for("the empty node catches up", lambda: empty.replica().get("applied_index", 0) >= goal, 120)
        run = {
            "entries": goal - held,
            "seconds": time.monotonic() - began,
            "cpu_us": 1e6 * empty.cpu_seconds() / (goal - held),
        }
        cluster.wait_until_all_follow()
        return run


def row(case: str, runs: list[Run]) -> dict[str, str]:
    return {
        "Catch-up of an empty node": case,
        "Entries": median(column(runs, "entries")),
        "Seconds from its start": median(column(runs, "seconds"), 1),
        "Its CPU µs/entry": median(column(runs, "cpu_us"), 1),
    }


def run(plan: Plan) -> aims.Results:
    rounds = plan.alternate(CASES, lambda case: measure(plan.catch_up_entries, CASES[case]))
    print_table([row(case, runs) for case, runs in rounds.items()])
    return {}
