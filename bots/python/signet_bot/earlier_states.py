"""Detects a write to a value that c.state gave in an earlier turn. That write would be lost."""
from __future__ import annotations

from typing import Any

from .errors import Error
from .values import containers

# Beyond both numbers, only the last turn checks, which keeps the cost of an invocation linear.
PARTS_CHECKED_EACH_TURN_MAX, TURNS_ALWAYS_CHECKED = 256, 32


class EarlierStates:
    def __init__(self) -> None:
        self._parts: dict[int, Any] = {}  # each dict and list
        self._copies: dict[int, Any] = {}  # a shallow copy of each part

    def add(self, state: Any) -> None:
        if isinstance(state, (dict, list)):
            for at, part in containers(state).items():
                self._parts[at], self._copies[at] = part, part.copy()

    def check(self, state: Any, turns: int, is_last_turn: bool) -> None:
        is_cheap = len(self._parts) <= PARTS_CHECKED_EACH_TURN_MAX or turns <= TURNS_ALWAYS_CHECKED
        if not (is_cheap or is_last_turn) or self._parts == self._copies:
            return
        changed = {at for at, part in self._parts.items() if part != self._copies[at]}
        if not changed <= containers(state).keys():
            raise Error("what c.state gave before an await was written to after it; read c.state again")
