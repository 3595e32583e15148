"""What the sections `requests`, `http`, `steps` and `calls` share: the warm-up, the rounds and the table."""
import contextlib
from typing import ContextManager, Iterator, Mapping

from . import cpu, restate
from .asking import Load, System
from .figures import Ratio, Run, column, median, print_table, spread
from .plan import Plan, say
from .programs import install_client_packages, install_peer

SIGNET, RESTATE = "Signet", "Restate"
Systems = dict[str, System]


def prepare() -> None:
    restate.check_isolation_is_available()
    install_peer("restate")
    install_client_packages()


@contextlib.contextmanager
def warmed_up(
    signet: ContextManager[System],
    peer: ContextManager[System],
    load: Load,
    plan: Plan,
    others: Mapping[str, ContextManager[System]] | None = None,
) -> Iterator[Systems]:
    """Node.js runs the clients and Restate's handlers, and needs thousands of requests to compile their hot code."""
    print(f"\nThe peer is {restate.version()}.")
    with contextlib.ExitStack() as stack:
        sides = {SIGNET: signet, **(others or {}), RESTATE: peer}
        systems = {side: stack.enter_context(each) for side, each in sides.items()}
        for side, system in systems.items():
            say(f"warming up {side} with {plan.warmup_operations:,} operations")
            system.ask(load, operations=plan.warmup_operations)
        yield systems


def measure(systems: Systems, load: Load, plan: Plan) -> dict[str, list[Run]]:
    return plan.alternate(
        systems, lambda side: cpu.beside_the_others(side, systems, lambda: systems[side].ask(load, 2 * plan.seconds))
    )


def compare(systems: Systems, loads: list[Load], plan: Plan, operation: str) -> dict[Load, Ratio]:
    """Prints one table for all loads, and returns Signet's rate against Restate's."""
    rounds = {load: measure(systems, load, plan) for load in loads}

    def against_restate(load: Load, side: str) -> Ratio:
        return Ratio(column(rounds[load][side], "per_s"), column(rounds[load][RESTATE], "per_s"))

    print_table(
        [
            {
                "Load": f"{load.title}, {side}",
                f"{operation.capitalize()}s/s": median(column(runs, "per_s")),
                "Min–max": spread(column(runs, "per_s")),
                "× Restate": str(against_restate(load, side)),
                "Reply p50 ms": median(column(runs, "p50_ms"), 1),
                "Reply p99 ms": median(column(runs, "p99_ms"), 1),
                f"Server CPU µs/{operation}": median(column(runs, "server_us")),
                f"Handler CPU µs/{operation}": median(column(runs, "handler_us")),
                f"Client CPU µs/{operation}": median(column(runs, "client_us")),
            }
            for load in loads
            for side, runs in rounds[load].items()
        ]
    )
    cpu.report_idle_cost({side: [run for load in loads for run in rounds[load][side]] for side in systems})
    return {load: against_restate(load, SIGNET) for load in loads}
