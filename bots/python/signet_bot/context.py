"""The interface that a handler uses. It checks the arguments, and leaves the work to the other modules."""
from __future__ import annotations

import random
import urllib.parse
from typing import Any, Callable, Iterable, NoReturn

from . import attachments, limits, messages, outside, timers
from .diagnostics import current_run
from .errors import Error, Refused, frame_of_caller, place_of
from .execution import Execution
from .keys import decode_key, encode_key
from .members import Member, StepFunction
from .outside import Response
from .protocol import HOUR_MS, PROGRESS_CHARACTERS_MAX, Json, text_size
from .step_closures import bind_variables, check_takes_key
from .tables import Table
from .waits import ActorCall, Call, Group, Question, Signal, Single, Tells, Timeout, Wait

NO_KEY = object()


def _milliseconds(duration: float) -> int:
    try:
        return int(duration)
    except TypeError:
        raise Error(f"a duration is a number of milliseconds, not a {type(duration).__name__}") from None


def _make_policy(timeout_ms: float, attempts: int | None, retry_ms: float | None) -> Json:
    policy = {"timeout_ms": _milliseconds(timeout_ms)}
    if not 1 <= policy["timeout_ms"] <= 24 * HOUR_MS:
        raise Error("the timeout of a step must be from 1 ms to 24 hours")
    if attempts is None and retry_ms is None:
        return policy
    if attempts is not None:
        policy["attempts"] = attempts
    if retry_ms is not None:
        policy["retry_ms"] = _milliseconds(retry_ms)
    for each in policy.values():
        if not isinstance(each, int) or each < 1:
            raise Error("the attempts and the retry time of a step must be at least 1")
    return policy


class Context:
    """What a handler is given: its conversation or actor, in the current turn. Durations are in milliseconds."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        cause, request = execution.cause, execution.turn.request
        self.bot: str = request["bot"]
        self.actor: Any = cause.actor
        self.mail: Any = cause.mail
        #: In an actor, the person for whom it works, and in a query, the person who asks. None if there is none.
        self.user: Any = cause.user
        self.key: Any = decode_key(cause.actor.partition("/")[2]) if cause.actor else request["user"]
        #: In the handler of on_dead_letter: the error of the last attempt.
        self.failure: str | None = execution.failure

    # --- inputs

    @property
    def request(self) -> Json:
        return self._execution.turn.request

    @property
    def message(self) -> Any:
        return self._execution.cause.message

    @property
    def timer(self) -> Any:
        return self._execution.cause.timer

    @property
    def sealed(self) -> Any:
        """{"message": its link, "seal": what anybody can check}"""
        return self._execution.cause.sealed

    @property
    def now_ms(self) -> int:
        """When this turn began, in ms since 1970."""
        return self._execution.turn.request["now_ms"]

    @property
    def random(self) -> Any:
        """A random.Random that gives the same numbers when the turn runs again."""
        turn = self._execution.turn
        turn.random = turn.random or random.Random(turn.request["seed"])
        return turn.random

    @random.setter
    def random(self, source: Any) -> None:
        self._execution.turn.random = source

    @property
    def body(self) -> bytes:
        return attachments.cause_with_body(self._execution).body()

    @property
    def text(self) -> str:
        """The text of the message or mail, or the payload of the timer. Bytes that are not UTF-8 are refused."""
        return attachments.cause_with_body(self._execution).text()

    def object(self, permalink: str | None = None) -> Any:
        """The message as JSON. A message that is not JSON is refused.

        With a permalink: the latest version of that object which the bot has, as {"object", "number", "link", "type",
        "text"}. The number is 0 if there is none.
        """
        if permalink:
            return attachments.read_object(self._execution, permalink)
        return attachments.cause_with_body(self._execution).object()

    def header(self, name: str) -> str:
        """An HTTP header that a hook has passed on with the request, the "topic" of a route, or else an empty text."""
        return (self.mail or {}).get("headers", {}).get(name.lower(), "")

    def parameter(self, name: str) -> str:
        """A parameter of the URL with which a hook was called, or else an empty text."""
        return dict(urllib.parse.parse_qsl(self.header("signet-query"))).get(name, "")

    def config(self, name: str, usual: Any = None) -> Any:
        """What `signet bot config` has set."""
        return self._execution.read_setting(name, usual)

    def file_name(self) -> str:
        """The name that the author gave to the file of this message. It is not a path. A message without a file is refused."""
        return attachments.file_name(self._execution)

    def file(self) -> str:
        """A path at which the file can be read. Open it at once."""
        return attachments.fetch_file(self._execution)

    # --- state and refusals

    @property
    def state(self) -> Any:
        """Any JSON value of at most 64 KiB. None: nothing is stored."""
        return self._execution.turn.read_state()

    @state.setter
    def state(self, value: Any) -> None:
        self._execution.turn.set_state(value)

    def table(self, name: str) -> Table:
        return Table(self._execution, name)

    def refuse(self, sentence: str) -> NoReturn:
        """Refuses the message, mail, answer or signal that has just arrived: this turn is undone, and its sender is told.

        After an answer or a signal, the handler waits again. After any other wait, the turn counts, and the handler ends.
        """
        self._execution.refuse(Refused(sentence))

    def validate(self, holds: Any, sentence: str) -> None:
        if isinstance(holds, str) and isinstance(sentence, bool):
            raise Error("c.validate takes the condition first, and then the sentence")
        if not holds:
            self.refuse(sentence)

    # --- messages to people

    def reply(self, text: str | bytes, **more: Any) -> None:
        """Writes to the user, or answers the call or query. `more`: type, content_type, thread, reply_to."""
        messages.reply(self._execution, text, more)

    def reply_object(self, type: str, value: Any, **more: Any) -> None:
        messages.reply_object(self._execution, type, value, more)

    def reply_file(self, name: str, content: str | bytes, media_type: str = "application/octet-stream") -> None:
        """Sends a file to the user. The node stores it first."""
        content = content.encode() if isinstance(content, str) else content
        attachments.send_file(self._execution, name, content, media_type)

    def send(self, to: str, text: str | bytes, **more: Any) -> None:
        self.reply(text, to=to, **more)

    def send_to_many(self, people: Iterable[str], what: Any, type: str = "text") -> None:
        """One message, stored once, into the inboxes of all: a text, or with a `type` any JSON value."""
        messages.send_to_many(self._execution, people, what, type)

    def publish(self, topic: str, body: str | bytes, retain: bool = False, expires_in_ms: float | None = None) -> None:
        """Publishes to MQTT clients, once, through the gateway account whose permalink is in the setting `topics`."""
        expiry = {} if expires_in_ms is None else {"expires_ms": self.now_ms + max(0, _milliseconds(expires_in_ms))}
        messages.publish(self._execution, topic, body, {"retain": bool(retain), **expiry})

    def send_version(self, to: str, after: Json, text: str | bytes, **more: Any) -> Json:
        """Sends the version that follows `after`. Several people may receive the same one."""
        version = attachments.next_version(self._execution, after, text)
        self.send(to, text, version=version, **more)
        return version

    def seal(self, link: str) -> None:
        """Asks the cluster to sign that it has accepted the incoming message. The handler of "sealed" receives the seal once."""
        if not self.message or link != self.message["link"]:
            raise Error("only the message that came can be sealed by its link; for one that is sent, see seal_sent()")
        self._execution.turn.outputs.ask_for_seal(0)

    def seal_sent(self) -> None:
        """The same for the message that was sent last."""
        outputs = self._execution.turn.outputs
        if not outputs.messages:
            raise Error("a seal for the message sent last, and none was sent")
        outputs.ask_for_seal(len(outputs.messages))

    def progress(self, text: str) -> None:
        """In the function of a step: sends a text to the user's open connections. It is not stored, and can be lost."""
        if not self._execution.turn.is_in_step:
            raise Error("c.progress works only in the function of a step; use c.run, or send a message")
        text = "" if text is None else str(text).encode(errors="replace").decode()  # an error would repeat the step
        # A shared thread or task has no run, or that of another user's step.
        run, running = current_run.get(), list(self._execution.progress_senders)
        own = [each for each in running if run and each is run.send_progress]
        for send in own or running[-1:]:
            for at in range(0, len(text), PROGRESS_CHARACTERS_MAX):
                send(text[at : at + PROGRESS_CHARACTERS_MAX])

    def trace_headers(self) -> dict[str, str]:
        """In the function of a step: the W3C headers that continue this trace in another service, if anybody follows it."""
        if not self._execution.turn.is_in_step:
            raise Error("c.trace_headers works only in the function of a step; c.http passes on the trace by itself")
        return dict(self._execution.trace_headers)

    # --- mail to actors

    def tell(
        self,
        kind: str,
        key: Any,
        what: Any,
        type: str = "text",
        personal: bool = True,
        after: float | None = None,
        about: str | None = None,
    ) -> None:
        """Sends a text, or with a `type` any JSON value, to an actor of this bot or of "BOT/KIND", at once or `after` a delay.

        Mail that is not `personal`, and the answer to it, is delivered even if its person is erased meanwhile.
        That person is `c.user`, unless an actor names the one whom it is `about`.
        """
        mail = self._make_mail(kind, key, what, type, personal, about)
        if after is not None:
            mail["due_ms"] = self.now_ms + max(0, _milliseconds(after))
        self._execution.turn.outputs.post([mail])

    def call(
        self,
        kind: str,
        key: Any,
        what: Any,
        type: str = "text",
        within_ms: float = 24 * HOUR_MS,
        personal: bool = True,
        about: str | None = None,
    ) -> Call:
        """The same in an `async def`: `await` ends the turn, and gives what the actor replies, or raises CallFailed."""
        mail = self._make_mail(kind, key, what, type, personal, about)
        mail["kind"] = "call"
        return ActorCall(self._execution, mail, max(1, _milliseconds(within_ms)))

    def tell_many(
        self,
        kind: str,
        keys: Iterable[Any] | Table,
        what: Any,
        type: str = "text",
        personal: bool = True,
        about: str | None = None,
    ) -> Wait:
        """`await` tells each actor in a list, or one for each key of a table, over as many turns as that takes."""
        return Tells(self._execution, kind, keys, messages.mail_content(self._execution, what, type, personal, about))

    def _make_mail(self, kind: str, key: Any, what: Any, type: str, personal: bool, about: str | None) -> Json:
        address = messages.mail_address(self._execution, kind, key)
        return address | messages.mail_content(self._execution, what, type, personal, about)

    # --- waits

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
        Other exceptions and timeouts are retried. Without `attempts` or `retry_ms`, the step waits for an operator after
        12 hours. A replay skips the function, so it must not change the handler's variables.
        """
        if not (isinstance(name, str) and name and callable(function)):
            raise Error('c.run takes a name and a function, as in c.run("charge", lambda key: charge(order, key))')
        check_takes_key(function)
        policy, caller = _make_policy(timeout_ms, attempts, retry_ms), frame_of_caller()
        if self._execution.observe_step:
            self._execution.observe_step(name, function)
        bound, variables = bind_variables(function, caller)
        place = place_of(caller)
        return Call(self._execution, Member(step=StepFunction(name, bound, variables, policy, place)), place)

    def signal(self, type: str) -> Signal:
        """`await` gives the text or JSON value of the next tell or call of this type, which may already be in the mailbox."""
        if not self.actor:
            raise Error("only an actor receives signals; in a conversation, use c.ask")
        if not (isinstance(type, str) and type):
            raise Error('c.signal takes the type of a mail, as in c.signal("Decide")')
        limits.TYPE_BYTES.check(text_size(type))
        return Signal(self._execution, Member(signal=type))

    def callback(self, type: str, expires_in_ms: float = 7 * 24 * HOUR_MS) -> str:
        """A secret URL that works once, while this invocation runs. `c.signal(type)` gives the JSON value that is posted to it."""
        if not self.actor:
            raise Error("only an actor receives callbacks; in a conversation, call an actor that creates one")
        if not (isinstance(type, str) and 0 < text_size(type) <= limits.TYPE_BYTES.most and type.isprintable()):
            raise Error('c.callback takes the type of a signal, as in c.callback("Decide")')
        token = timers.create_callback(self._execution, type, _milliseconds(expires_in_ms))
        return f"{self.config('callback_url').rstrip('/')}/{token}"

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
        return Question(self._execution, type)

    def sleep(self, duration_ms: float) -> Wait:
        """A wait that ends after this time. Nothing else is handled meanwhile, as during a call."""
        return Single(self._execution, Member(max(0, _milliseconds(duration_ms))))

    def all(self, *waits: Any) -> Wait:
        """Starts up to 10,000 waits, or one list of them. When all have ended, it raises the first failure or gives the list of results."""
        return Group(self._execution, "all", waits)

    def first(self, *waits: Any) -> Wait:
        """Like `all`, but ends with the first member, gives (index, result), and cancels the other calls."""
        return Group(self._execution, "first", waits)

    def timeout(self, wait: Wait, duration_ms: float) -> Wait:
        """Gives the result of the wait, or raises CallFailed with `late` and cancels its unfinished calls."""
        return Timeout(self._execution, wait, max(0, _milliseconds(duration_ms)))

    # --- timers

    def cancel(self, name: str, key: Any = NO_KEY) -> None:
        """cancel(name) removes a timer. cancel(kind, key) cancels the work that was sent from here to that actor."""
        outputs = self._execution.turn.outputs
        if key is NO_KEY:
            outputs.change_timer({"name": name})
        else:
            outputs.post([{"kind": "cancel", **messages.mail_address(self._execution, name, key)}])

    def remind(self, name: str, after_ms: float, text: str | bytes = "") -> None:
        """Runs the handler of "timer:NAME" once, later. It replaces a timer of that name. A time in the past is due at once."""
        timers.remind(self._execution, name, _milliseconds(after_ms), text)

    def every(self, name: str, interval_ms: float, text: str | bytes = "") -> None:
        """Like `remind`, but the timer recurs at an interval of at least a second. Missed runs are combined into one."""
        timers.set_schedule(self._execution, name, {"every_ms": max(0, _milliseconds(interval_ms))}, text)

    def cron(self, name: str, rule: str, zone: str = "UTC", text: str | bytes = "") -> None:
        """Like `every`, with a rule such as "0 3 * * 1-5" in an IANA time zone. Raises Error if either is invalid."""
        timers.set_schedule(self._execution, name, {"cron": rule, "zone": zone or ""}, text)

    # --- operations within one turn

    def effect(self, name: str, call: Callable[[str], Any]) -> Any:
        """Does something outside of Signet once, and makes its result durable: a JSON value, None or bytes.

        A crash right after the call repeats it, so `call` is given an idempotency key: pass it to the service. If `call`
        raises, the turn fails, even if the handler catches the exception. It may read from the context, but not change it.
        """
        return outside.run_effect(self._execution, name, call)

    def http(
        self,
        name: str,
        url: str,
        method: str = "GET",
        headers: Json | None = None,
        body: str | bytes = "",
        timeout_ms: int = 10_000,
    ) -> Response:
        """A request that the node makes, to a host that the operator has granted. The body of the Response is bytes."""
        request = outside.make_request(url, method, headers, body, timeout_ms)
        responses, missing = outside.find_responses(self._execution, [(name, request)])
        if missing:
            self._execution.turn.ask_node(http=missing[0])
        return responses[0]

    def http_all(self, requests: Iterable[tuple[str, Json | str]]) -> list[Response]:
        """Sends requests concurrently. Each is a pair of a name and either a URL or a dict with the arguments of `http`."""
        responses, missing = outside.find_responses(self._execution, outside.make_requests("c.http_all", requests))
        if missing:
            self._execution.turn.ask_node(http=missing)
        return list(responses.values())

    def http_first(self, requests: Iterable[tuple[str, Json | str]]) -> tuple[int, Response]:
        """Like `http_all`, but returns the index and the Response of the request that is answered first."""
        wanted = outside.make_requests("c.http_first", requests)
        responses, missing = outside.find_responses(self._execution, wanted, one_suffices=True)
        if missing:
            self._execution.turn.ask_node(http=missing, http_first=True)
        if not responses:
            raise Error("c.http_first needs at least one request")
        return next(iter(responses.items()))

    def query(self, kind: str, key: Any, name: str, text: str | bytes = "") -> str | bytes:
        """The reply of a query of an actor of this bot. It does not wait behind a suspended handler. A refusal raises CallFailed."""
        return outside.ask_query(self._execution, f"{kind}/{encode_key(key, True)}", name, text)
