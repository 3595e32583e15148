"""The declarations of a bot and of its kinds of actors."""
from __future__ import annotations

import re
from typing import Any, Callable, Iterable, TypeVar

from .clients import ClientAccess, OpenToClients
from .protocol import Json
from .routing import Handler, Handlers
from .runner import Runner
from .serving import serve
from .state_format import Migration, StateFormat
from .witness import witness

Declared = TypeVar("Declared", bound=Handler)


def _check_rule(rule: Json) -> None:
    for name in rule:
        if name not in ("attempts", "retry_ms", "pause"):
            raise TypeError(f"unknown keyword {name!r}; a retry policy has attempts, retry_ms and pause")


class Kind:
    """A kind of actors. `rule`: attempts, retry_ms (how long an outage is retried), pause (at a dead letter)."""

    def __init__(
        self, bot_name: str, open_to: Iterable[str], open_to_clients: OpenToClients, rule: Json, form: StateFormat
    ) -> None:
        _check_rule(rule)
        form.check()
        self._handlers = Handlers(bot_name, {open_to} if isinstance(open_to, str) else set(open_to), rule, form)
        self._clients = ClientAccess(open_to_clients)

    def on(self, what: str | None, **rule: Any) -> Callable[[Declared], Declared]:
        """Declares the handler for the type of a message ("text", or that of an object), "message" for all other types,
        "timer:NAME", "timer:" for all other timers, "sealed", "online" or "offline"."""
        if callable(what):
            raise TypeError('say what the handler is for, as in @bot.on("text")')
        _check_rule(rule)

        def declare(handler: Declared) -> Declared:
            self._handlers.add(what, handler, rule)
            return handler

        return declare

    def on_query(self, name: str) -> Callable[[Declared], Declared]:
        """Declares a read-only handler, which must reply or refuse once. It runs even while another handler is suspended."""
        if not isinstance(name, str) or not re.fullmatch("[a-z0-9_-]{1,64}", name):
            raise ValueError(f"the name of a query has 1 to 64 of a-z 0-9 - _, unlike {name!r}")

        def declare(handler: Declared) -> Declared:
            self._handlers.add_query(name, handler)
            return handler

        return declare

    def on_dead_letter(self, handler: Declared) -> Declared:
        """Declares the dead-letter handler. Its messages, tells and timers count, and its state and rows do not."""
        return self.on(None)(handler)


class Bot(Kind):
    """`manifest` holds the fields that --describe shows, such as attempts_max=3 or parallel=8.

    An outage is retried for `retry_ms`. The default is 12 hours, unless only a number of attempts is given.
    """

    def __init__(self, name: str, retry_ms: int | None = None, **manifest: Any) -> None:
        super().__init__(name, (), (), {} if retry_ms is None else {"retry_ms": retry_ms}, StateFormat())
        self.manifest: Json = {"name": name, **manifest}
        self._kinds: dict[str, Kind] = {}
        self._runner = Runner(self.manifest, self._handlers)

    def actor_kind(
        self,
        name: str,
        open_to: Iterable[str] = (),
        *,
        open_to_clients: OpenToClients = (),
        version: int = 1,
        migrate: Migration | None = None,
        **rule: Any,
    ) -> Kind:
        """Each key of a kind is an actor. `open_to` names the other bots that may tell and call them.

        `open_to_clients` lists the types and queries that every client may use, or maps each to the names of the clients
        that may use it, as in {"Apply": ["*"], "Review": ["desk"]}. `signet bot config --allow-client` binds a name.

        `version` is that of the state. Before a handler reads an older one, `migrate(state, its_version)` converts it.
        """
        form = StateFormat(version, migrate)
        wanted = Kind(self.manifest["name"], open_to, open_to_clients, rule, form)
        kind = self._kinds.setdefault(name, wanted)
        handlers = kind._handlers
        has_other_bots = open_to and wanted._handlers.open_to != handlers.open_to
        has_other_form = migrate and form != handlers.declared.state_format
        if has_other_bots or has_other_form or not rule.items() <= handlers.rule.items():
            raise ValueError(f"the kind {name} already has other options; give them all to its first actor_kind()")
        kind._clients.merge(wanted._clients)
        self._runner.add_kind(name, handlers)
        return kind

    def describe(self) -> Json:
        of_kinds = [f"{name}/{query}" for name, kind in self._kinds.items() for query in kind._handlers.queries]
        versions = {name: kind._handlers.declared.state_format.version for name, kind in self._kinds.items()}
        derived = {
            "wants_presence": bool(self._handlers.events.keys() & {"online", "offline"}),
            "actors": list(self._kinds),
            "last_word": bool(self._kinds) or None in self._handlers.events,
            "queries": [*self._handlers.queries, *of_kinds],
            "open_to_clients": sorted(
                f"{name}/{each}" for name, kind in self._kinds.items() for each in kind._clients.open
            ),
            "open_to_named_clients": {
                f"{name}/{each}": sorted(clients)
                for name, kind in self._kinds.items()
                for each, clients in kind._clients.named.items()
            },
            "state_versions": {name: version for name, version in versions.items() if version > 1},
        }
        return {**self.manifest, **{name: value for name, value in derived.items() if value}}

    def run(self) -> None:
        """Serves the node that has started this process."""
        serve(self.describe(), self._runner)

    def turn(self, request: Json) -> Json:
        """The result for one request, both as in the JSON protocol. Several threads may call it at once."""
        return self._runner.turn(request)

    def _witness(self, request: Json) -> Json:
        return witness(self.turn, request)
