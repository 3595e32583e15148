"""The waits that a handler has created, and the one at which it is suspended."""
from __future__ import annotations

from typing import Any

from .errors import CallFailed, Error
from .suspension import Suspension

AWAITS_WHILE_CLOSING_MAX = 1_000
AWAIT_EVERY_WAIT = (
    "a wait was never awaited; await every c.run(), c.signal(), c.call(), c.sleep(), c.all(), c.first() and c.timeout(), "
    "or use c.tell() if no answer is needed"
)


class PendingWaits:
    """Invariants: each wait is used once, and the handler has at most one suspension."""

    def __init__(self) -> None:
        self.suspension: Suspension | None = None
        #: What the last wait has raised.
        self.last_failure: CallFailed | None = None
        #: A wait has failed or the handler has refused, so later work may be a compensation.
        self.has_failed = False
        self.is_closing = False
        self._unawaited: dict[object, str] = {}  # with the places at which they were created
        self._awaits_while_closing = 0

    def add(self, wait: object, place: str) -> None:
        self._unawaited[wait] = place

    def use(self, wait: object) -> None:
        if self._unawaited.pop(wait, None) is None:
            raise Error("a step, a signal, a call, a sleep or a group is awaited at most once")

    def suspend(self, suspension: Suspension) -> None:
        assert not self.suspension
        self.suspension = suspension

    def end_suspension(self) -> None:
        self.suspension = None

    def result_of(self, suspension: Suspension) -> Any:
        self.last_failure = None
        try:
            return suspension.result()
        except CallFailed as failure:
            failure.follows_failure = self.has_failed and suspension.awaits_work
            self.last_failure, self.has_failed = failure, True
            raise

    def check_all_awaited(self) -> None:
        """For a handler that has ended."""
        for place in self._unawaited.values():
            raise Error(f"{place}: {AWAIT_EVERY_WAIT}")
        if self.suspension:
            raise Error(AWAIT_EVERY_WAIT)

    def close(self) -> None:
        self.is_closing = True

    def count_await_while_closing(self) -> bool:
        """True: the handler catches even GeneratorExit in a loop."""
        self._awaits_while_closing += 1
        return self._awaits_while_closing > AWAITS_WHILE_CLOSING_MAX
