"""The section `release`: one node of this build against one of an earlier release, with the same load generator."""
import os
import shutil
import sys

from . import aims
from .figures import Run, column, median, print_table, ratios
from .plan import Plan
from .servers import BATCH, Signet, bench

WORKLOADS = {
    "1 → 1, batches of 64": ({"batch": BATCH, "window": 32}, aims.BATCHES),
    "1 → 16, batches of 64": ({"batch": BATCH, "window": 8, "fan_out": 16}, None),
    "50 → 50, single messages": ({"batch": 1, "window": 2, "pairs": 50}, None),
    "one message at a time": ({"batch": 1, "window": 1}, None),
}


def baseline() -> str:
    found = shutil.which(os.environ.get("BASELINE", ""))
    if not found:
        sys.exit("compare: BASELINE must name a signet program; the aims refer to release 0.3.0")
    return os.path.abspath(found)


def prepare() -> None:
    baseline()


def measure(program: str | None, options: dict[str, int], plan: Plan) -> Run:
    with Signet(program) as node:
        return bench(node, seconds=plan.seconds, warmup=plan.warmup, **options)


def row(title: str, this: list[Run], other: list[Run]) -> dict[str, str]:
    cells = {"Authors → readers": title}
    for heading, subject, path, digits, unit in (
        ("msg/s", "Rate", ["received_per_s"], 0, 1),
        ("Server CPU µs/msg", "CPU", ["server_us"], 1, 1),
        ("Ack p50 ms", "Ack", ["ack", "p50_us"], 2, 1000),
    ):
        cells[heading] = median(column(this, *path), digits, unit)
        cells[f"{subject} × baseline"] = median(ratios(column(this, *path), column(other, *path)), 2)
    return cells


def run(plan: Plan) -> aims.Results:
    print(f"\nThe baseline is {baseline()}.")
    rows, results = [], {}
    for title, (options, aim) in WORKLOADS.items():
        this, other = plan.alternate([None, baseline()], lambda program: measure(program, options, plan)).values()
        rows.append(row(title, this, other))
        if aim:
            results[aim] = ratios(column(this, "received_per_s"), column(other, "received_per_s"))
    print_table(rows)
    return results
