"""The section `table`: an actor changes single rows of a large table, and another changes a small state."""
import itertools
import pathlib
import sys

from . import aims
from .deployed_bot import running
from .figures import Ratio, median, print_table, spread
from .plan import Plan, say
from .programs import in_build

ROWS_PER_TURN = 360
CHANGES_PER_SECOND = 5_000  # Sets the number of changes in a round.
STRIDE = 7919  # A prime, so that the changes are scattered over the table and no row is changed twice.


def juggler() -> pathlib.Path:
    return in_build("tests/system/bots/juggler")


def prepare() -> None:
    if not juggler().exists():
        sys.exit(f"compare: the section `table` needs {juggler()}; build the target `juggler`")


def run(plan: Plan) -> aims.Results:
    changes = round(CHANGES_PER_SECOND * plan.seconds)
    state, table = "1 KiB of state", f"one of {plan.table_rows:,} rows of 1,000 B"
    commands = {state: "tell small count 1 1000", table: "tell large change {}"}
    keys = (number * STRIDE % plan.table_rows for number in itertools.count())

    with running(juggler()) as bot:

        def rate(texts: list[str]) -> float:
            """Each text takes two turns: one of the user's actor, and one of the actor that it tells."""
            return len(texts) / bot.timed(2 * len(texts), lambda: bot.send(texts))

        say(f"writing {plan.table_rows:,} rows")
        rate([f"tell large fill {first} {ROWS_PER_TURN}" for first in range(0, plan.table_rows, ROWS_PER_TURN)])
        rates = plan.alternate(commands, lambda side: rate([commands[side].format(next(keys)) for _ in range(changes)]))
        (counted,) = bot.inbox(bot.send(["call small add 0"]), 1)
        if counted != str(changes * plan.rounds):
            raise RuntimeError(f"the actor counted {counted} of {changes * plan.rounds} changes")
        disk, memory = bot.sizes()

    print_table(
        [
            {
                "Each turn changes": side,
                "Changes/s": median(each),
                "Min–max": spread(each),
                "× state": str(Ratio(each, rates[state])),
            }
            for side, each in rates.items()
        ]
    )
    print(f"\nThe store holds {disk / 1e6:,.0f} MB, and the node uses {memory / 1e6:.1f} MB of memory besides it.")
    return {aims.TABLE_ROW: Ratio(rates[table], rates[state])} if plan.table_rows == Plan.table_rows else {}
