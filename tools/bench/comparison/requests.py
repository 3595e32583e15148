"""The section `requests`: users ask a counter and wait for the reply, on Signet and on Restate."""
from typing import Callable

from . import aims, python_bots, restate
from .asking import Load
from .figures import column, median, print_table, ratios, spread
from .plan import Plan
from .programs import install_client_packages, install_peer

SIGNET, RESTATE = "Signet, Python bot", "Restate, JavaScript virtual object"


def prepare() -> None:
    restate.check_isolation_is_available()
    install_peer("restate")
    install_client_packages()


def compare(name: str, plan: Plan, load: Load) -> list[float]:
    """Prints the table for the bot and the virtual object of that name, and returns the ratio of each round."""
    systems: dict[str, Callable[[str, Load], dict[str, float]]] = {
        SIGNET: python_bots.measure,
        RESTATE: restate.measure,
    }
    rounds = plan.alternate(systems, lambda side: systems[side](name, load))
    rates = {side: column(runs, "per_s") for side, runs in rounds.items()}
    digits = 1 if min(rates[RESTATE]) < 10 else 0
    print_table(
        [
            {
                f"{load.users} users" if load.users > 1 else "One user": side,
                "Replies/s": median(rates[side], digits),
                "Min–max": spread(rates[side], digits),
                "× Restate": median(ratios(rates[side], rates[RESTATE]), 2),
                "p50 ms": median(column(runs, "p50_ms"), 1),
                "p99 ms": median(column(runs, "p99_ms"), 1),
                "Server CPU µs/request": median(column(runs, "server_us")),
                "Handler CPU µs/request": median(column(runs, "handler_us")),
                "Client CPU µs/request": median(column(runs, "client_us")),
            }
            for side, runs in rounds.items()
        ]
    )
    return ratios(rates[SIGNET], rates[RESTATE])


def run(plan: Plan) -> aims.Results:
    return {aims.REQUESTS: compare("counter", plan, Load(3 * plan.seconds))}
