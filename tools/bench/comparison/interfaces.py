"""The section `interfaces`: what a small and a large message cost through each interface of one node."""
import contextlib
import statistics
import time
from typing import Iterator, NamedTuple

from . import aims, client_interfaces, cpu, sdk_interfaces
from .client_interfaces import Interface
from .figures import Run, column, median, print_table
from .plan import Plan, say
from .programs import install_client_packages
from .servers import Signet


class Load(NamedTuple):
    size_bytes: int
    messages: int


LOADS = (Load(100, 2_000), Load(100_000, 60))

prepare = install_client_packages


@contextlib.contextmanager
def all_interfaces(node: Signet) -> Iterator[list[Interface]]:
    with client_interfaces.running(node) as clients:
        yield clients + sdk_interfaces.deploy_all(node)


def measure(node: Signet, interface: Interface, load: Load, plan: Plan) -> Run:
    """Each message is sent, and then received or answered. The node's time includes its bots."""
    count = max(1, round(load.messages * plan.seconds))

    def seconds_so_far() -> tuple[float, float, float]:
        return time.monotonic(), cpu.seconds_with_descendants([node.process.pid]), interface.cpu_seconds()

    before = seconds_so_far()
    interface.exchange(count, load.size_bytes)
    wall, server, own = (now - then for now, then in zip(seconds_so_far(), before))
    return {"per_s": count / wall, "node_us": 1e6 * server / count, "own_us": 1e6 * own / count}


def cells(load: Load, runs: list[Run]) -> dict[str, str]:
    size = f"{load.size_bytes:,} B"
    has_own_process = statistics.median(column(runs, "own_us")) > 0
    return {
        f"{size}: msg/s": median(column(runs, "per_s")),
        f"{size}: its CPU µs": median(column(runs, "own_us")) if has_own_process else "",
        f"{size}: node and bot, CPU µs": median(column(runs, "node_us")),
    }


def run(plan: Plan) -> aims.Results:
    rows = []
    with Signet() as node, all_interfaces(node) as interfaces:
        for interface in interfaces:
            say(interface.title)
            measure(node, interface, LOADS[0], plan)  # The warm-up.
            rounds = plan.alternate(LOADS, lambda load: measure(node, interface, load, plan))
            rows.append({"Interface": interface.title})
            for load in LOADS:
                rows[-1].update(cells(load, rounds[load]))
        node.shut_down(20)
    print_table(rows)
    return {}
