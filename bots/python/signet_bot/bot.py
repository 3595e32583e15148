"""A bot and its kinds of actors: their handlers, and the result for one request."""
from __future__ import annotations

import re
import sys
from typing import Any, Callable, Iterable, TypeVar

from .clients import ClientAccess, OpenToClients
from .context import Context
from .diagnostics import Run
from .errors import LATE, Error, Lacking, Refused, describe
from .invocation import Handler, Invocation
from .journal import SUSPENDED_IN_STATE, ends_call_in_state, is_answer, read_journal
from .outside import READ_ONLY
from .protocol import HOUR_MS, Json, is_callback_timer
from .serving import serve
from .steps import Attempt
from .witness import witness

Declared = TypeVar("Declared", bound=Handler)


def _skip(c: Context) -> None:
    pass


def _report_unhandled(c: Context) -> None:
    if "signet:error_messages" in c._now.get("config", ()):
        print(f"warning: no handler takes a message of type {c.message['type']!r}, so it was skipped", file=sys.stderr)


def _raising(why: BaseException) -> Handler:
    def handler(c: Context) -> None:
        raise why

    return handler


def _check_rule(rule: Json) -> None:
    for name in rule:
        if name not in ("attempts", "retry_ms", "pause"):
            raise TypeError(f"unknown keyword {name!r}; a retry policy has attempts, retry_ms and pause")


class Kind:
    """The handlers of one kind of actors. `rule`: attempts, retry_ms (how long an outage is retried), pause (at a dead letter)."""

    def __init__(self, open_to: Iterable[str] = (), open_to_clients: OpenToClients = (), **rule: Any) -> None:
        self._handlers: dict[str | None, tuple[Handler, Json]] = {}
        self._queries: dict[str, Handler] = {}
        _check_rule(rule)
        self._open_to, self._rule = {"", *([open_to] if isinstance(open_to, str) else open_to)}, rule
        self._clients = ClientAccess(open_to_clients)

    def on(self, what: str | None, **rule: Any) -> Callable[[Declared], Declared]:
        """Declares the handler for the type of a message ("text", or that of an object), "message" for all other types,
        "timer:NAME", "timer:" for all other timers, "sealed", "online" or "offline"."""
        if callable(what):
            raise TypeError('say what the handler is for, as in @bot.on("text")')
        _check_rule(rule)

        def declare(handler: Declared) -> Declared:
            if what in self._handlers:
                raise ValueError(f"declared twice: {what}")
            self._handlers[what] = handler, rule
            return handler

        return declare

    def on_query(self, name: str) -> Callable[[Declared], Declared]:
        """Declares a read-only handler, which must reply or refuse once. It runs even while another handler is suspended."""
        if not isinstance(name, str) or not re.fullmatch("[a-z0-9_-]{1,64}", name):
            raise ValueError(f"the name of a query has 1 to 64 of a-z 0-9 - _, unlike {name!r}")

        def declare(handler: Declared) -> Declared:
            if name in self._queries:
                raise ValueError(f"declared twice: the query {name}")
            self._queries[name] = handler
            return handler

        return declare

    def on_dead_letter(self, handler: Declared) -> Declared:
        """Declares the dead-letter handler. Its messages, tells and timers count, and its state and rows do not."""
        return self.on(None)(handler)

    def _is_unauthorized(self, request: Json) -> bool:
        """Whether the cause is mail from a bot that may not write to this kind."""
        return request.get("mail", {}).get("bot", "") not in self._open_to

    def _find_handler(self, request: Json) -> tuple[Handler, Json]:
        usual: Handler = _skip
        if "timer" in request:
            if is_callback_timer(request["timer"]["name"]):  # a callback has expired
                return _skip, {}
            wanted = ["timer:" + request["timer"]["name"], "timer:"]
            usual = _raising(Error('this bot has no handler for that timer; declare one with on("timer:NAME")'))
        elif mail := request.get("mail"):
            if self._is_unauthorized(request):
                why = Error(f"bot {mail['bot']} has written to it, and is not in open_to")
                return _raising(why), {"attempts": 1, "pause": False}
            if mail["kind"] == "call" and (not mail["type"] or mail["deadline_ms"] <= request["now_ms"]):
                return _raising(Refused(LATE if mail["type"] else "The call was erased.")), {}
            wanted = [mail["type"]]
            if mail["type"]:
                usual = _raising(Error(f"this kind has no handler for {mail['type']}"))
        elif "sealed" in request:
            wanted = ["sealed"]
        elif "presence" in request:
            wanted = ["online" if request["presence"]["online"] else "offline"]
        else:
            wanted = [request["message"]["type"], "message"]
            usual = _report_unhandled
        return next((self._handlers[name] for name in wanted if name in self._handlers), (usual, {}))


class Bot(Kind):
    """`manifest` holds the fields that --describe shows, such as attempts_max=3 or parallel=8.

    An outage is retried for `retry_ms`. The default is 12 hours, unless only a number of attempts is given.
    """

    def __init__(self, name: str, retry_ms: int | None = None, **manifest: Any) -> None:
        super().__init__((), (), **({} if retry_ms is None else {"retry_ms": retry_ms}))
        self.manifest: Json = {"name": name, **manifest}
        self._kinds: dict[str, Kind] = {}
        self._cached: dict[int, Invocation] = {}  # the suspended handlers that the node has asked this process to keep

    def actor_kind(
        self, name: str, open_to: Iterable[str] = (), *, open_to_clients: OpenToClients = (), **rule: Any
    ) -> Kind:
        """Each key of a kind is an actor. `open_to` names the other bots that may tell and call them.

        `open_to_clients` lists the types and queries that every client may use, or maps each to the names of the clients
        that may use it, as in {"Apply": ["*"], "Review": ["desk"]}. `signet bot config --allow-client` binds a name.
        """
        wanted = Kind(open_to, open_to_clients, **rule)
        kind = self._kinds.setdefault(name, wanted)
        if (open_to and wanted._open_to != kind._open_to) or not rule.items() <= kind._rule.items():
            raise ValueError(f"the kind {name} already has other options; give them all to its first actor_kind()")
        kind._clients.merge(wanted._clients)
        return kind

    def describe(self) -> Json:
        of_kinds = [f"{name}/{query}" for name, kind in self._kinds.items() for query in kind._queries]
        derived = {
            "wants_presence": bool(self._handlers.keys() & {"online", "offline"}),
            "actors": list(self._kinds),
            "last_word": bool(self._kinds) or None in self._handlers,
            "queries": [*self._queries, *of_kinds],
            "open_to_clients": sorted(
                f"{name}/{each}" for name, kind in self._kinds.items() for each in kind._clients.open
            ),
            "open_to_named_clients": {
                f"{name}/{each}": sorted(clients)
                for name, kind in self._kinds.items()
                for each, clients in kind._clients.named.items()
            },
        }
        return {**self.manifest, **{name: value for name, value in derived.items() if value}}

    def run(self) -> None:
        """Serves the node that has started this process."""
        serve(self)

    def turn(self, request: Json) -> Json:
        """The result for one request, both as in the JSON protocol. Several threads may call it at once."""
        if "step" in request:
            attempt = self._prepare_step(request)
            out = attempt if isinstance(attempt, dict) else attempt.run(lambda progress: None)
        else:
            run = Run(request)
            run.note_result(out := run.perform(lambda: self._run_turn(request)))
        return {"id": request["id"], **out}

    def _run_turn(self, request: Json) -> Json:
        if isinstance(kind := self._find_kind(request), dict):
            return kind
        if "query" in request:
            return self._run_query(kind, request)
        if "journal" not in request and "cache" not in request:
            if ends_call_in_state(request):
                return {"error": SUSPENDED_IN_STATE, "rule": {"attempts": 1, "pause": True}}
            if is_answer(request):  # nobody waits for it any more
                return {}
        return self._run_handler(kind, read_journal(request), request)

    def _find_kind(self, request: Json) -> Kind | Json:
        """The kind, or the result that reports its absence."""
        name = request.get("actor", "").partition("/")[0]
        kind = self._kinds.get(name) if "actor" in request else self
        return kind or {"error": f'this version of the bot has no actor_kind("{name}")'}

    def _witness(self, request: Json) -> Json:
        return witness(self.turn, request)

    def _run_query(self, kind: Kind, request: Json) -> Json:
        if request["query"] not in kind._queries:
            return {"error": f'this version of the bot has no on_query("{request["query"]}") there'}
        c = Context(request, self.manifest["name"])
        invocation = Invocation(c, kind._queries[request["query"]], {})
        try:
            invocation.play([])
            out = invocation.query_result()
        except (Exception, Lacking) as why:
            out = describe(why)
        if c._lacking:
            out = c._lacking if "read" in c._lacking else {"error": READ_ONLY}
        invocation.discard()
        return out

    def _find_invocation(self, kind: Kind, past: list[Json], request: Json) -> Invocation | None:
        """None: the request omits turns of a handler that is not cached."""
        if cache := request.get("cache"):
            for key in cache["drop"]:
                self._cached.pop(key, None)
            cached = self._cached.pop(cache["key"], None)
            if cached and cached.steps_replayed + 1 == cache["from"]:
                cached.c._now = request
                return cached
            if cache["from"]:
                return None
        c = Context(past[0] if past else request, self.manifest["name"], request)
        c._handled, c._open_to = kind._handlers, sorted(kind._open_to - {""})
        handler, rule = kind._find_handler(c.request)
        rule = {**self._rule, **kind._rule, **rule}
        rule.setdefault("retry_ms", 0 if "attempts" in rule or "attempts_max" in self.manifest else 12 * HOUR_MS)
        if c.failure is not None:
            for turn in (each for each in (*past, request) if "message" in each):
                c._take_message(turn)
            c._begin(request)
            handler = _skip if kind._is_unauthorized(c.request) else kind._handlers.get(None, (_skip, {}))[0]
        return Invocation(c, handler, rule)

    def _prepare_step(self, request: Json) -> Attempt | Json:
        """Replays the handler up to the step. If that fails, it returns the result."""
        return Run(request).perform(lambda: self._replay_to_step(request))

    def _replay_to_step(self, request: Json) -> Attempt | Json:
        if isinstance(kind := self._find_kind(request), dict):
            return kind
        past = read_journal(request)
        if not (invocation := self._find_invocation(kind, past, request)):
            return {"needs_journal": True}
        try:
            step = invocation.find_step(past, request["step"])
        except (Exception, Lacking, Refused) as why:
            lacking = invocation.c._lacking
            return (
                lacking
                if lacking and _asks_for_attachment(lacking)
                else _describe_divergence(invocation, past, describe(why))
            )
        if "cache" in request:
            self._cached[request["cache"]["key"]] = invocation
        return Attempt(invocation, step, Run({**request, "user": invocation.c.request["user"]}))

    def _run_handler(self, kind: Kind, past: list[Json], request: Json) -> Json:
        if not (invocation := self._find_invocation(kind, past, request)):
            return {"needs_journal": True}
        c, rule = invocation.c, invocation.rule
        c._settings.load((*past, request))
        try:
            invocation.play(past if c.failure is None else [])
            out = invocation.result()
        except (Exception, Lacking) as why:
            out = describe(why)
        if c.request is not request:
            lacking = c._lacking
            out = _describe_divergence(invocation, past, out)
            c._begin(request)
            if lacking and _asks_for_attachment(lacking):
                out = c._lacking = lacking
        elif c._final_error:
            rule["attempts"], out = 1, {"error": c._final_error}
        elif c._lacking:
            out = c._lacking
        elif c._failed_outside:
            rule["outage"], out = c._failed_outside[0], describe(c._failed_outside[1])
        if c.failure is not None and ("error" in out or c._suspension):  # the caller is refused all the same
            invocation.undo()
            out = invocation.result()
        if c.failure is not None and c._answered:
            rule["pause"] = False
        if c.failure is not None or c._lacking or "error" in out:
            out["rule"] = rule
        if c._outside:
            out["outside"] = c._outside
        if "cache" in request and isinstance(out.get("journal"), dict):
            self._cached[request["cache"]["key"]] = invocation
        else:
            invocation.discard()
        return out


def _asks_for_attachment(lacking: Json) -> bool:
    """The journal does not hold the file of a message, so a replayed step may need it from the node again."""
    request = lacking.get("http")
    return isinstance(request, dict) and request["url"].startswith("signet:file/") and "method" not in request


def _describe_divergence(invocation: Invocation, past: list[Json], out: Json) -> Json:
    """The error for a replay that has stopped before the current turn."""
    c, steps = invocation.c, past[: invocation.steps_replayed + 1]
    why = out.get("error", "it ends")
    if c._lacking or why == Lacking.__name__:
        why = "it asks for something that it did not ask for then"
    if c._lacking and "read" in c._lacking and any(step.get("lacks_rows") for step in steps):
        why = "it reads rows that it did not read then; rows that it read were erased"
    trace = {"trace": out["trace"]} if "trace" in out else {}
    where = f"at step {invocation.steps_replayed + 1} of its journal"
    return {**trace, "error": f"this version of the bot cannot resume a suspended handler: {where}, {why}"}
