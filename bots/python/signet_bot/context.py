"""The last layer of a context: mail to actors, waits and timers."""
from __future__ import annotations

import functools
import json
from typing import Any, Container

from .errors import Error
from .journal import find_past
from .messages import Messages
from .protocol import CALL_TIMER, HOUR_MS, Json, write_bytes
from .tables import encode_key
from .values import check_value
from .waits import Call, Group, Member, Suspension, Timeout, Wait

NO_KEY = object()


def _milliseconds(duration: float) -> int:
    try:
        return int(duration)
    except TypeError:
        raise Error(f"a duration is a number of milliseconds, not a {type(duration).__name__}") from None


class Context(Messages):
    """What a handler is given: its conversation or actor, in the current turn. Durations are in milliseconds."""

    def __init__(self, request: Json, name: str = "", now: Json | None = None) -> None:
        self._unawaited: dict[Wait, str] = {}  # with the places at which they were created
        self._handled: Container[str | None] = ("timer:",)  # the events for which its kind has handlers
        self._suspension: Suspension | None = None
        self._awaits_while_closing: int | None = None  # None until the suspended handler is closed
        super().__init__(request, name, now)

    def tell(
        self, kind: str, key: Any, what: Any, type: str = "text", personal: bool = True, after: float | None = None
    ) -> None:
        """Sends a text, or with a `type` any JSON value, to an actor of this bot or of "BOT/KIND", at once or `after` a delay.

        Mail that is not `personal`, and the answer to it, is delivered even if its person is erased meanwhile.
        """
        mail = self._make_mail(kind, key, what, type, personal)
        if after is not None:
            self._need_workflows("a delayed tell")
            mail["due_ms"] = self.now_ms + max(0, _milliseconds(after))
        self._mail.append(mail)

    def call(
        self, kind: str, key: Any, what: Any, type: str = "text", within_ms: float = 24 * HOUR_MS, personal: bool = True
    ) -> Call:
        """The same in an `async def`: `await` gives what the actor replies, or raises CallFailed.

        Waiting ends the turn. With the answer, the handler is replayed from its start, and the earlier steps have no effect.
        """
        return Call(self, self._make_mail(kind, key, what, type, personal), max(1, _milliseconds(within_ms)))

    def sleep(self, duration_ms: float) -> Wait:
        """A wait that ends after this time. Nothing else is handled meanwhile, as during a call."""
        self._need_workflows("c.sleep")
        return Member(self, max(0, _milliseconds(duration_ms)))

    def all(self, *waits: Any) -> Wait:
        """Starts calls and sleeps, or one list of them. When all have ended, it raises the first failure or gives the list of results."""
        return Group(self, "all", waits)

    def first(self, *waits: Any) -> Wait:
        """Like `all`, but ends with the first member, gives (index, result), and cancels the other calls."""
        return Group(self, "first", waits)

    def timeout(self, wait: Wait, duration_ms: float) -> Wait:
        """Gives the result of the wait, or raises CallFailed with `late` and cancels its unfinished calls."""
        return Timeout(self, wait, max(0, _milliseconds(duration_ms)))

    def cancel(self, name: str, key: Any = NO_KEY) -> None:
        """cancel(name) removes a timer. cancel(kind, key) cancels the work that was sent from here to that actor."""
        if key is NO_KEY:
            self._timers.append({"name": name})
        else:
            self._need_workflows("cancelling the work of an actor")
            self._mail.append({"kind": "cancel", **self._address(name, key)})

    def remind(self, name: str, after_ms: float, text: str | bytes = "") -> None:
        """Runs the handler of "timer:NAME" once, later. It replaces a timer of that name. A time in the past is due at once."""
        after = _milliseconds(after_ms)
        when = {"after_ms": after} if after >= 0 else {"due_ms": max(1, self.now_ms + after)}
        self._timers.append({"name": name, **when, **write_bytes(text, "text")})

    def every(self, name: str, interval_ms: float, text: str | bytes = "") -> None:
        """Like `remind`, but the timer recurs at an interval of at least a second. Missed runs are combined into one."""
        self._need_workflows("c.every")
        self._set_schedule(name, {"every_ms": max(0, _milliseconds(interval_ms))}, text)

    def cron(self, name: str, rule: str, zone: str = "UTC", text: str | bytes = "") -> None:
        """Like `every`, with a rule such as "0 3 * * 1-5" in an IANA time zone. Raises Error if either is invalid."""
        self._need_workflows("c.cron")
        self._set_schedule(name, {"cron": rule, "zone": zone or ""}, text)

    def _set_schedule(self, name: str, schedule: Json, text: str | bytes) -> None:
        from .schedules import next_run  # most bots do not need to pay for this import

        if f"timer:{name}" not in self._handled and "timer:" not in self._handled:
            raise Error(f'there is no handler for this timer; declare one with on("timer:{name}")')
        try:
            next_run(schedule, self.now_ms, self.now_ms)
        except ValueError as why:
            raise Error(str(why)) from None
        self._timers.append({"name": name, **schedule, **write_bytes(text, "text")})

    def _address(self, kind: str, key: Any) -> Json:
        bot, _, kind = kind.rpartition("/")
        return {"bot": "" if bot == self._name else bot, "actor": f"{kind}/{encode_key(key, True)}"}

    def _make_mail(self, kind: str, key: Any, what: Any, type: str, personal: bool) -> Json:
        if type != "text":
            check_value(what, "a tell or a call", False)
        return {
            **self._address(kind, key),
            "about": self.user or "",
            "type": type,
            **write_bytes(what if type == "text" else json.dumps(what), "text"),
            **(self._origin() if personal else {"personal": False}),
        }

    def _suspend(self, suspension: Suspension) -> None:
        if self._suspension:
            raise Error("a handler has one wait at a time; use c.all or c.first")
        if not suspension.is_lone_call and not self._uses_journal:
            raise Error("a handler that an earlier release has suspended can only await single calls")
        self._suspension = suspension
        suspension.start(self.request)
        if suspension.is_lone_call and suspension.calls[0]._created_at[0] is self.request:
            # It precedes the tells that the handler has made between c.call() and the await, as in release 0.2.0.
            self._mail.insert(suspension.calls[0]._created_at[1], suspension.calls[0]._mail)
        else:
            self._mail += [each._mail for each in suspension.calls]
        if not self._uses_journal:
            self.remind(CALL_TIMER, suspension.calls[0]._duration_ms, suspension.awaits)

    @functools.cached_property
    def _uses_journal(self) -> bool:
        """False if the node has no journals, or if an earlier release has suspended this handler in its state."""
        return self._has_workflows and ("journal" in self._now or not find_past(self._now))
