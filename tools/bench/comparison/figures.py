"""Medians and ratios of rounds, and Markdown tables."""
import dataclasses
import statistics
from typing import Any, Iterable

Run = dict[str, Any]


def column(runs: Iterable[Run], *path: str) -> list[float]:
    """Returns one figure of each round. `path` names it in the nested result of a run."""
    values: list[Any] = list(runs)
    for key in path:
        values = [value[key] for value in values]
    return values


def ratios(above: Iterable[float], below: Iterable[float]) -> list[float]:
    """Divides the figures of each round."""
    return [a / b for a, b in zip(above, below, strict=True)]


def median(values: Iterable[float], digits: int = 0, unit: float = 1) -> str:
    return f"{statistics.median(values) / unit:,.{digits}f}"


def spread(values: list[float], digits: int = 0) -> str:
    return f"{min(values):,.{digits}f}–{max(values):,.{digits}f}"


@dataclasses.dataclass(frozen=True)
class Ratio:
    """The ratio of two medians, so that it agrees with the figures that a table shows beside it."""

    above: list[float]
    below: list[float]

    @property
    def value(self) -> float:
        return statistics.median(self.above) / statistics.median(self.below)

    def __str__(self) -> str:
        return f"{self.value:,.2f}"

    def spread_of_rounds(self) -> str:
        return spread(ratios(self.above, self.below), 2)


def print_table(rows: list[dict[str, str]]) -> None:
    """The keys of a row are the column headings."""
    print("\n| " + " | ".join(rows[0]) + " |\n" + "|---" * len(rows[0]) + "|")
    for row in rows:
        print("| " + " | ".join(row.values()) + " |", flush=True)
