"""The last layer of a context: mail to actors, waits and timers."""
from __future__ import annotations

import hashlib
import json
from typing import Any, Callable, Container, Iterable

from .diagnostics import current_run
from .errors import Error, place_of_caller
from .members import Member, StepFunction
from .messages import Messages
from .protocol import CALLBACK_TIMER, HOUR_MS, PROGRESS_CHARACTERS_MAX, Json, write_bytes
from .step_closures import bind_variables, check_takes_key
from .steps import make_policy
from .suspension import Suspension
from .tables import Table, encode_key
from .values import check_value
from .waits import Call, Group, Question, Single, Tells, Timeout, Wait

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
        self._has_failed_wait = False
        self._abandoned_step: str | None = None  # of the last wait, if an earlier one has failed too
        self._handled: Container[str | None] = ("timer:",)  # the events for which its kind has handlers
        self._open_to: list[str] = []
        self._is_resumable = False  # the node may ask this process to keep the suspended handler
        self._suspension: Suspension | None = None
        self._awaits_while_closing: int | None = None  # None until the suspended handler is closed
        self._progress_senders: list[Callable[[str], None]] = []  # of the running steps
        super().__init__(request, name, now)

    def tell(
        self, kind: str, key: Any, what: Any, type: str = "text", personal: bool = True, after: float | None = None
    ) -> None:
        """Sends a text, or with a `type` any JSON value, to an actor of this bot or of "BOT/KIND", at once or `after` a delay.

        Mail that is not `personal`, and the answer to it, is delivered even if its person is erased meanwhile.
        """
        mail = {**self._address(kind, key), **self._content(what, type, personal)}
        if after is not None:
            mail["due_ms"] = self.now_ms + max(0, _milliseconds(after))
        self._mail.append(mail)

    def call(
        self, kind: str, key: Any, what: Any, type: str = "text", within_ms: float = 24 * HOUR_MS, personal: bool = True
    ) -> Call:
        """The same in an `async def`: `await` gives what the actor replies, or raises CallFailed.

        Waiting ends the turn. With the answer, the handler is replayed from its start, and the earlier steps have no effect.
        """
        mail = {**self._address(kind, key), **self._content(what, type, personal), "kind": "call"}
        return Call(self, Member(max(1, _milliseconds(within_ms)), mail, created_at=(self.request, len(self._mail))))

    def run(
        self,
        name: str,
        function: Callable[[str], Any],
        *,
        timeout_ms: float = 600_000,
        attempts: int | None = None,
        retry_ms: float | None = None,
    ) -> Call:
        """A step: `await` runs `function(idempotency_key)` outside of the turn, and gives its recorded result.

        The function may block or be async, and returns a JSON value or bytes. If it raises CallFailed, so does the await.
        Other exceptions and timeouts are retried, for 12 hours unless `attempts` or `retry_ms` is given. The function runs
        in another process, on a replayed copy of the handler, so only its result reaches the handler.
        """
        if not (isinstance(name, str) and name and callable(function)):
            raise Error('c.run takes a name and a function, as in c.run("charge", lambda key: charge(order, key))')
        check_takes_key(function)
        policy = make_policy(_milliseconds(timeout_ms), attempts, None if retry_ms is None else _milliseconds(retry_ms))
        return Call(self, Member(step=StepFunction(name, bind_variables(function), policy, place_of_caller())))

    def signal(self, type: str) -> Call:
        """`await` gives the text or JSON value of the next tell or call of this type, which may already be in the mailbox."""
        if not self.actor:
            raise Error("only an actor receives signals; in a conversation, use c.ask")
        if not (isinstance(type, str) and type):
            raise Error('c.signal takes the type of a mail, as in c.signal("Decide")')
        return Call(self, Member(signal=type))

    def callback(self, type: str, expires_in_ms: float = 7 * 24 * HOUR_MS) -> str:
        """A secret URL that works once, while this invocation runs. `c.signal(type)` gives the JSON value that is posted to it."""
        if not self.actor:
            raise Error("only an actor receives callbacks; in a conversation, call an actor that creates one")
        if not (isinstance(type, str) and 0 < len(type.encode()) <= 128 and type.isprintable()):
            raise Error('c.callback takes the type of a signal, as in c.callback("Decide")')
        secret = hashlib.sha256(f"callback {self.request['seed']} {len(self._timers)}".encode())
        token = self.request["user"] + secret.hexdigest()[:32]
        timer = CALLBACK_TIMER + hashlib.sha256(token.encode()).hexdigest()[:32]
        self.remind(timer, expires_in_ms, f"{self.request['number']} {type}")
        return f"{self.config('callback_url').rstrip('/')}/{token}"

    def progress(self, text: str) -> None:
        """In the function of a step: sends a text to the user's open connections. It is not stored, and can be lost."""
        if "step" not in self._now:
            raise Error("c.progress works only in the function of a step; use c.run, or send a message")
        text = "" if text is None else str(text).encode(errors="replace").decode()  # an error would repeat the step
        # A shared thread or task has no run, or that of another user's step.
        run, running = current_run.get(), list(self._progress_senders)
        for send in [each for each in running if run and each is run.send_progress] or running[-1:]:
            for at in range(0, len(text), PROGRESS_CHARACTERS_MAX):
                send(text[at : at + PROGRESS_CHARACTERS_MAX])

    def ask(self, question: str, type: str = "text", fields: Iterable[Json] = ()) -> Wait:
        """Sends a question to the person. `await` gives their next text, or their next object of this `type`.

        `fields` describes a form, such as [{"name": "age", "kind": "number"}].
        """
        if self.actor:
            raise Error("an actor cannot wait for a person; ask in the conversation")
        if type == "text":
            self.reply(question)
        else:
            self.reply_object("Ask", {"type": type, "question": question, "fields": list(fields)})
        return Question(self, type)

    def tell_many(
        self, kind: str, keys: Iterable[Any] | Table, what: Any, type: str = "text", personal: bool = True
    ) -> Wait:
        """`await` tells each actor in a list, or one for each key of a table, over as many turns as that takes."""
        return Tells(self, kind, keys, self._content(what, type, personal))

    def sleep(self, duration_ms: float) -> Wait:
        """A wait that ends after this time. Nothing else is handled meanwhile, as during a call."""
        return Single(self, Member(max(0, _milliseconds(duration_ms))))

    def all(self, *waits: Any) -> Wait:
        """Starts up to 10,000 waits, or one list of them. When all have ended, it raises the first failure or gives the list of results."""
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
            self._mail.append({"kind": "cancel", **self._address(name, key)})

    def remind(self, name: str, after_ms: float, text: str | bytes = "") -> None:
        """Runs the handler of "timer:NAME" once, later. It replaces a timer of that name. A time in the past is due at once."""
        after = _milliseconds(after_ms)
        when = {"after_ms": after} if after >= 0 else {"due_ms": max(1, self.now_ms + after)}
        self._timers.append({"name": name, **when, **write_bytes(text, "text")})

    def every(self, name: str, interval_ms: float, text: str | bytes = "") -> None:
        """Like `remind`, but the timer recurs at an interval of at least a second. Missed runs are combined into one."""
        self._set_schedule(name, {"every_ms": max(0, _milliseconds(interval_ms))}, text)

    def cron(self, name: str, rule: str, zone: str = "UTC", text: str | bytes = "") -> None:
        """Like `every`, with a rule such as "0 3 * * 1-5" in an IANA time zone. Raises Error if either is invalid."""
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

    def _content(self, what: Any, type: str, personal: bool) -> Json:
        if type != "text":
            check_value(what, "a tell or a call", False)
        return {
            "about": self.user or "",
            "type": type,
            **write_bytes(what if type == "text" else json.dumps(what), "text"),
            **(self._origin() if personal else {"personal": False}),
        }

    def _suspend(self, suspension: Suspension) -> None:
        if self._suspension:
            raise Error("a handler has one wait at a time; use c.all or c.first")
        suspension.start(self)
        self._suspension, first = suspension, suspension.members[0]
        if suspension.is_lone_call and first.created_at[0] is self.request:
            # It precedes the tells that the handler has made between c.call() and the await; fingerprints record this order.
            self._mail.insert(first.created_at[1], first.mail)
        else:
            self._mail += suspension.mail
