"""How long a comparison measures, and how it alternates between the systems."""
import dataclasses
import os
import sys
from typing import Callable, Iterable, TypeVar

Side = TypeVar("Side")
Result = TypeVar("Result")


def say(text: str) -> None:
    """Reports progress. Standard output has only the results."""
    print(f"compare: {text}", file=sys.stderr, flush=True)


@dataclasses.dataclass(frozen=True)
class Plan:
    rounds: int = 5
    seconds: float = 1
    warmup_operations: int = 15_000
    idle_sessions: int = 2_000
    catch_up_entries: int = 50_000
    table_rows: int = 1_080_000
    file_megabytes: int = 250

    @staticmethod
    def from_environment(quick: bool) -> "Plan":
        plan = Plan()
        if quick:
            plan = Plan(1, 0.5, 100, idle_sessions=100, catch_up_entries=1_600, table_rows=3_600, file_megabytes=5)
        return dataclasses.replace(
            plan,
            rounds=int(os.environ.get("RUNS", plan.rounds)),
            seconds=float(os.environ.get("SECONDS_EACH", plan.seconds)),
            idle_sessions=int(os.environ.get("IDLE", plan.idle_sessions)),
            catch_up_entries=int(os.environ.get("CATCH_UP", plan.catch_up_entries)),
        )

    @property
    def warmup(self) -> float:
        return min(1, 0.3 * self.seconds)

    def alternate(self, sides: Iterable[Side], measure: Callable[[Side], Result]) -> dict[Side, list[Result]]:
        """Measures each side once per round, in reverse order every second round, so that drift affects all alike."""
        results: dict[Side, list[Result]] = {side: [] for side in sides}
        for number in range(self.rounds):
            say(f"round {number + 1} of {self.rounds}")
            for side in reversed(results) if number % 2 else results:
                results[side].append(measure(side))
        return results
