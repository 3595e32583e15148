"""What a handler acts on through its context. It lasts for all turns of an invocation."""
from __future__ import annotations

from typing import Any, Callable, Container, NamedTuple, NoReturn

from .cause import Cause
from .errors import Error, Refused
from .journal import Journal
from .pending_waits import PendingWaits
from .protocol import CONTRACT_OF_OUTCOMES, Json, write_bytes
from .recorded_settings import RecordedSettings
from .state_format import StateFormat
from .suspension import Suspension
from .turn import Turn

READ_ONLY = "a query is read-only: it can only read, and reply or refuse once"


class Declared(NamedTuple):
    """What the program declares about the kind of the actor."""

    bot_name: str
    events: Container[str | None]  # for which it has handlers
    open_to: list[str]
    state_format: StateFormat


class Execution:
    """Invariants: `turn` and `journal` are at the same turn, and a call is answered at most once."""

    def __init__(self, declared: Declared, first: Json, asked: Json) -> None:
        """`first` is the first turn of the invocation, and `asked` is the request of the node."""
        self.declared = declared
        self.cause = Cause(first)
        self.turn = Turn(first, declared.state_format, first is asked, None, [])
        self.journal = Journal(first)
        self.settings = RecordedSettings()
        self.waits = PendingWaits()
        self.is_query = "query" in asked
        #: In the dead-letter handler: the error of the last attempt.
        self.failure: str | None = asked.get("given_up")
        #: One for each step that is running.
        self.progress_senders: list[Callable[[str], None]] = []
        #: The headers that continue the trace, once a step has begun.
        self.trace_headers: dict[str, str] = {}
        #: Only while the node checks a journal: is given the name and the function of each step.
        self.observe_step: Callable[[str, Callable[[str], Any]], None] | None = None
        self._answered_in: Turn | None = None
        self._has_replied_to_person = False  # in an earlier turn, since the person's last message
        self.take_request(asked)

    def take_request(self, asked: Json) -> None:
        """These inputs are not recorded, so replayed turns get them from the newest request."""
        self.config: dict[str, str] = asked.get("config", {})
        self.is_moved: bool = asked.get("moved", False)
        #: The node has feature level 5, and so takes the fields for endings, shielded waits and refused signals.
        self.has_outcomes: bool = asked.get("contract", 1) >= CONTRACT_OF_OUTCOMES

    def begin_turn(self, turn: Turn) -> None:
        if self.cause.message:
            self._note_replies()
        self.waits.end_suspension()
        self.turn = turn
        self.journal.begin_turn(turn.request)

    def _note_replies(self) -> None:
        suspension = self.waits.suspension
        if suspension and suspension.kind == "ask":  # the person's answer is awaited like a new message
            self._has_replied_to_person = False
            return
        for each in self.turn.outputs.messages:
            if "audience" not in each and each.get("to", self.cause.user) == self.cause.user:
                self._has_replied_to_person = True

    @property
    def is_awaited(self) -> bool:
        """Its caller, or the person who has written to it, has had no answer yet."""
        if self.cause.is_call:
            return not self.has_answered
        return bool(self.cause.message) and not self._has_replied_to_person

    def refuse(self, why: Refused) -> NoReturn:
        self.turn.refusal, self.waits.has_failed = why, True
        raise why

    def undo_turn(self, keeps_wait: bool = False) -> None:
        self.turn.undo(keeps_wait)
        self.waits.end_suspension()
        if self._answered_in is self.turn:
            self._answered_in = None

    @property
    def has_answered(self) -> bool:
        return self._answered_in is not None

    def answer(self, kind: str, text: str | bytes, type: str = "text") -> bool:
        """False: the cause is not a call."""
        if not self.cause.is_call:
            return False
        if self._answered_in:
            raise Error("a call has one answer; to write to the person, use c.send(c.user, …)")
        call = self.cause.mail
        caller = {name: call[name] for name in ("bot", "actor", "call", "about", "personal") if name in call}
        self.turn.outputs.post([{**caller, "kind": kind, "type": type, **write_bytes(text, "text")}])
        self._answered_in = self.turn
        return True

    def suspend(self, suspension: Suspension, mail_position: int | None) -> None:
        if self.waits.suspension:
            raise Error("a handler has one wait at a time; use c.all or c.first")
        suspension.start(self.turn.request, self.journal, self.declared.open_to)
        if suspension.mail:
            self.turn.outputs.post(suspension.mail, mail_position if suspension.is_lone_call else None)
        if suspension.needs_recorded_settings:
            self.settings.start_recording()
        self.waits.suspend(suspension)

    def read_setting(self, name: str, usual: Any) -> Any:
        value = self.config.get(name) if self.turn.is_in_effect else self.settings.read(self.config, name)
        if value is not None:
            return value
        if usual is not None:
            return usual
        if name not in self.config:
            raise Error(f"a setting is missing: signet bot config {self.declared.bot_name} {name}=VALUE")
        return self.config[name]

    def check_moved_turn(self) -> None:
        if self.is_moved and self.failure is None:
            self.journal.check_all_opened()
