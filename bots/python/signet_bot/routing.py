"""The handlers of one kind of actors, and the choice of one for a request."""
from __future__ import annotations

import functools
from typing import Any, Callable, NamedTuple

from .context import Context
from .errors import LATE, Error, Refused
from .execution import Declared
from .protocol import NOTICE_TYPES, Json, is_callback_timer
from .state_format import StateFormat

Handler = Callable[[Context], Any]
IS_COROUTINE = 0x80  # inspect.CO_COROUTINE, without the cost of that import


class Route(NamedTuple):
    handler: Handler
    rule: Json = {}  # its own part of the retry policy
    is_async: bool = False


def _is_async(handler: Any) -> bool:
    """Follows decorators. Whether any other handler can wait shows only when it returns a coroutine."""
    if isinstance(handler, functools.partial):
        return _is_async(handler.func)
    flags = getattr(getattr(handler, "__code__", None), "co_flags", 0)
    if isinstance(flags, int) and flags & IS_COROUTINE:
        return True
    return hasattr(handler, "__wrapped__") and _is_async(handler.__wrapped__)


def _raising(why: BaseException, **rule: Any) -> Route:
    def handler(c: Context) -> None:
        raise why

    return Route(handler, rule)


def _refuse_stranger(c: Context) -> None:
    if c.mail["kind"] == "call":  # no fix of a bug would change that, so the caller is not left waiting
        c.refuse("This actor is not open to your bot.")


SKIP = Route(lambda c: None)
REFUSE_STRANGER = Route(_refuse_stranger)


class Handlers:
    def __init__(self, bot_name: str, open_to: set[str], rule: Json, state_format: StateFormat) -> None:
        self.open_to, self.rule = open_to, rule
        self.events: dict[str | None, Route] = {}  # None: the dead-letter handler
        self.queries: dict[str, Route] = {}
        self.declared = Declared(bot_name, self.events, sorted(open_to), state_format)

    def add(self, event: str | None, handler: Handler, rule: Json) -> None:
        if event in self.events:
            raise ValueError(f"declared twice: {event}")
        self.events[event] = Route(handler, rule, _is_async(handler))

    def add_query(self, name: str, handler: Handler) -> None:
        if name in self.queries:
            raise ValueError(f"declared twice: the query {name}")
        self.queries[name] = Route(handler)

    def find(self, first: Json) -> Route:
        """`first` is the first turn of the invocation."""
        events = self.events
        if "timer" in first:
            return self._find_for_timer(first["timer"]["name"])
        if mail := first.get("mail"):
            return self._find_for_mail(mail, first["now_ms"])
        if "sealed" in first:
            return events.get("sealed", SKIP)
        if "presence" in first:
            return events.get("online" if first["presence"]["online"] else "offline", SKIP)
        type = first["message"]["type"]
        if route := events.get(type) or events.get("message"):
            return route
        return SKIP if type in NOTICE_TYPES else _raising(Refused(f"This bot takes no message of the type {type}."))

    def find_for_dead_letter(self, first: Json) -> Route:
        """It has the retry policy of the handler that has failed."""
        may_write = self._may_write(first.get("mail", {}))
        route = self.events.get(None, SKIP) if may_write else REFUSE_STRANGER
        return route._replace(rule=self.find(first).rule)

    def _may_write(self, mail: Json) -> bool:
        return not mail.get("bot") or mail["bot"] in self.open_to

    def _find_for_timer(self, name: str) -> Route:
        if is_callback_timer(name):  # a callback has expired
            return SKIP
        if route := self.events.get("timer:" + name) or self.events.get("timer:"):
            return route
        return _raising(Error('this bot has no handler for that timer; declare one with on("timer:NAME")'))

    def _find_for_mail(self, mail: Json, now_ms: int) -> Route:
        if not self._may_write(mail):
            why = Error(f"bot {mail['bot']} has written to it, and is not in open_to")
            return _raising(why, attempts=1, pause=False)
        if mail["kind"] == "call" and not mail["type"]:
            return _raising(Refused("The call was erased."))
        if mail["kind"] == "call" and mail["deadline_ms"] <= now_ms:
            return _raising(Refused(LATE))
        if route := self.events.get(mail["type"]):
            return route
        if mail.get("headers", {}).get("signet-hook") == "route":  # its publisher would not hear a refusal
            return _raising(Error(f"this kind has no handler for {mail['type']}"), attempts=1, pause=False)
        if mail["kind"] == "call":
            return _raising(
                Refused(f"This actor has no handler for the type {mail['type']}, and nothing waits for it.")
            )
        return _raising(Error(f"this kind has no handler for {mail['type']}")) if mail["type"] else SKIP
