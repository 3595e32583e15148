"""The members of a wait: sleeps, calls, steps and signals. A replay creates the same ones in the same order."""
from __future__ import annotations

from types import CellType
from typing import Any, Callable

from .errors import CallFailed, Error, Refused, failure_of
from .journal import Entry
from .json_text import parse_json
from .protocol import NO_DEADLINE, Json, read_bytes, read_text


class StepFunction:
    def __init__(
        self, name: str, function: Callable[[str], Any], variables: list[CellType], policy: Json, place: str
    ) -> None:
        """`variables` are its copies of the handler's variables."""
        self.name, self.function, self.variables = name, function, variables
        self.policy, self.place = policy, place


class Member:
    """It is a sleep unless it has `mail`, `step` or `signal`. The suspension that holds it fills in the outcome."""

    __slots__ = "duration_ms", "mail", "step", "signal", "entry", "due_ms", "has_ended", "received", "failure"

    def __init__(
        self,
        duration_ms: int = NO_DEADLINE,
        mail: Json | None = None,
        step: StepFunction | None = None,
        signal: str = "",
    ) -> None:
        self.duration_ms, self.mail, self.step, self.signal = duration_ms, mail or {}, step, signal
        self.entry: Entry | None = None  # of a step that has started
        self.due_ms = 0
        self.has_ended = False
        self.received: Json | None = None  # the answer to a call, or the signal
        self.failure: CallFailed | None = None  # applies while there is no answer

    @property
    def answer(self) -> Json | None:
        return self.entry.result if self.entry else self.received

    def succeeded(self) -> bool:
        answer = self.answer
        return bool(answer and answer["kind"] == "answer" and answer["type"])

    @property
    def subject(self) -> str:
        """Names it for the operator. The key of an actor may be personal data."""
        if self.step:
            return f'the step "{self.step.name}"'
        if self.mail:
            return f"the call of {self.mail['type']} to {self.mail['actor'].partition('/')[0]}"
        return f"the signal {self.signal}" if self.signal else "a sleep"

    def restart(self) -> None:
        assert self.step and self.entry
        self.entry.result, self.has_ended = None, False

    def result(self) -> Any:
        if not (self.mail or self.step or self.signal):
            return None
        if not (answer := self.answer):
            raise self.failure or Error("a call has no result before it is awaited")
        type = answer["type"]
        text: Any = read_text(answer)
        if self.step and type in ("failed", "late"):
            sentence = f'The step "{self.step.name}" failed: {text}'
            raise failure_of(self.subject, sentence, late=type == "late", is_given_up=True)
        if answer["kind"] != "answer" or not type:
            raise failure_of(self.subject, text or ("" if self.step else "The answer was erased."))
        if self.step and type == "bytes":
            return read_bytes(answer, "text")
        try:
            return text if type == "text" else parse_json(text)
        except ValueError:
            if self.signal:
                raise Refused(f"What you have sent as {type} cannot be read.") from None
            raise
