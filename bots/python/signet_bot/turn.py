"""The first layer of a context: the inputs of a turn, and the outputs that it has collected."""
from __future__ import annotations

import json
import random
from typing import Any, NoReturn

from .errors import Error, Lacking, Refused
from .journal import split_state
from .protocol import Json, read_bytes
from .recorded_settings import RecordedSettings
from .row_socket import row_socket
from .tables import Table, decode_key


class Turn:
    def __init__(self, request: Json, name: str = "", now: Json | None = None) -> None:
        """`request` is the first turn of the invocation, and `now` the one that the node has asked for."""
        self._name, self._now = name, now or request
        self._answered: Json | None = None  # the turn that has answered the call
        self._known_state: str | None = None  # as JSON: how the step before has left it
        self._has_read_settings = False
        self._settings = RecordedSettings()
        self.message: Any = request.get("message")
        self.timer: Any = request.get("timer")
        self.mail: Any = request.get("mail")
        #: {"message": its link, "seal": what anybody can check}
        self.sealed: Any = request.get("sealed")
        self.bot: str = request["bot"]
        self.actor: Any = request.get("actor")
        #: In an actor, the person for whom it works, and in a query, the person who asks. None if there is none.
        self.user: Any = (self.mail or {}).get("about") if self.actor or "query" in request else request["user"]
        self.key = decode_key(self.actor.partition("/")[2]) if self.actor else request["user"]
        #: In the handler of on_dead_letter: the error of the last attempt.
        self.failure: str | None = self._now.get("given_up")
        self._begin(request)

    def _take_message(self, request: Json) -> None:
        """The answer of the person replaces the cause."""
        self.message, self.timer, self.sealed = request["message"], None, None

    def _begin(self, request: Json) -> None:
        self.request = request
        #: When this turn began, in ms since 1970.
        self.now_ms: int = request["now_ms"]
        self._random: Any = None
        self._outside: list[Json] = list(request.get("outside", []))
        self._results = {each["name"]: each for each in self._outside}
        self._recorded_bytes: int | None = None  # is computed for the first new effect
        self._asked: set[str] = set()
        self._requests: list[Any] = []
        self._is_in_effect = self._has_read_rows = False
        self._failed_outside: tuple[str, BaseException] | None = None  # the name of the effect, and its exception
        self._final_error: str | None = None  # the turn gets no further attempt
        self._lacking: Json | None = None
        has_state = request.get("has_state", True)
        self._state_before = json.dumps(split_state(request)[0]) if has_state else self._known_state or "null"
        self._undo()

    def _undo(self) -> None:
        #: Any JSON value of at most 64 KiB. None: nothing is stored.
        self.state = json.loads(self._state_before)
        self._sent: list[Json] = []
        self._timers: list[Json] = []
        self._seals: list[int] = []
        self._mail: list[Json] = []
        self._changed: dict[str, Json] = {}
        if self._answered is self.request:
            self._answered = None

    def _summarise_changes(self) -> tuple[Any, ...]:
        """A value that differs once the handler has added to the result of this turn, or has drawn a random number."""
        counts = len(self._sent), len(self._timers), len(self._seals), len(self._mail)
        drawn = self._random.getstate() if type(self._random) is random.Random else None
        return repr(self.state), dict(self._changed), counts, drawn

    @property
    def random(self) -> Any:
        """A random.Random that gives the same numbers when the turn runs again."""
        self._random = self._random or random.Random(self.request["seed"])
        return self._random

    @random.setter
    def random(self, source: Any) -> None:
        self._random = source

    @property
    def body(self) -> bytes:
        return read_bytes(self.message or self.timer or self.mail or {}, "text")

    @property
    def text(self) -> str:
        """The text of the message or mail, or the payload of the timer. Bytes that are not UTF-8 are refused."""
        try:
            return self.body.decode()
        except UnicodeDecodeError:
            self.refuse("What you have sent is no text.")

    def header(self, name: str) -> str:
        """An HTTP header that a hook has passed on with the request, or else an empty text."""
        return (self.mail or {}).get("headers", {}).get(name.lower(), "")

    def table(self, name: str) -> Table:
        return Table(self, name)

    def config(self, name: str, usual: Any = None) -> Any:
        """What `signet bot config` has set."""
        self._has_read_settings = True
        config = self._now.get("config", {})
        value = config.get(name) if self._is_in_effect else self._settings.read(config, name)
        if value is not None or usual is not None:
            return usual if value is None else value
        if name not in config:
            raise Error(f"a setting is missing: signet bot config {self._name} {name}=VALUE")
        return config[name]

    def refuse(self, sentence: str) -> NoReturn:
        """Ends the handler. Nothing that it did in this turn counts, and the sender is told. This is not a failure."""
        raise Refused(sentence)

    def validate(self, holds: Any, sentence: str) -> None:
        if isinstance(holds, str) and isinstance(sentence, bool):
            raise Error("c.validate takes the condition first, and then the sentence")
        if not holds:
            self.refuse(sentence)

    def _read_rows(self, wanted: Json) -> Json:
        is_current = self.request is self._now and not self._lacking
        return (is_current and row_socket.read(self.request, wanted)) or self._ask_node(read=wanted)

    def _ask_node(self, **what: Any) -> NoReturn:
        self._lacking = self._lacking or what
        raise Lacking()
