"""Runs the function of a step (c.run), and encodes how it has ended."""
from __future__ import annotations

from typing import Any, Callable

from .diagnostics import Run
from .errors import CallFailed, Error, FinalError, Lacking, Refused
from .failures import describe
from .invocation import Invocation
from .json_text import compact_json
from .limits import MAIL_BYTES
from .members import Member
from .protocol import STEP_SENDER, Json, content_size, write_bytes
from .step_closures import VariableSnapshot
from .values import check_value
from .waits import CONTEXT_IN_STEP


def _encode(result: Any) -> Json:
    if isinstance(result, (bytes, bytearray, memoryview)):
        return {"type": "bytes", **write_bytes(bytes(result), "text")}
    try:
        check_value(result, "its result", False)
        if isinstance(result, str):
            return {"type": "text", "text": str.__str__(result)}  # like a replay, the next turn gets no subclass
        return {"type": "json", "text": compact_json(result)}
    except (RecursionError, ValueError):
        raise Error("its result contains itself, or exceeds the limits of JSON") from None


class Attempt:
    """One run of the function. It holds the invocation, so that the handler is not closed meanwhile."""

    def __init__(self, invocation: Invocation, member: Member, request: Json) -> None:
        assert member.step and member.entry
        self.invocation, self.request = invocation, request
        self.step, self._entry = member.step, member.entry
        self._turn, self._turns_seen = invocation.execution.turn, invocation.turns_seen
        self._stop_async_function: Callable[[], None] | None = None
        self._is_stopped = False
        invocation.begin_attempt(id(self))

    def run(self, send_progress: Callable[[str], None]) -> Json:
        """Blocks until the function has ended."""
        senders = self.invocation.execution.progress_senders
        senders.append(send_progress)
        self.invocation.execution.trace_headers = self.request.get("trace", {})
        try:
            return Run({**self.request, "user": self._turn.request["user"]}, send_progress).perform(self._find_result)
        finally:
            senders.remove(send_progress)
            self.invocation.end_attempt(id(self))

    def stop(self) -> None:
        """Cancels an async function. Any other function ends only with its process."""
        self._is_stopped = True
        if self._stop_async_function:
            self._stop_async_function()

    def may_continue(self) -> bool:
        """Whether the handler is still as the step has found it, and no other step can use its context or have ended."""
        invocation = self.invocation
        if self._is_stopped or invocation.was_altered or invocation.has_attempts:
            return False
        suspension = invocation.execution.waits.suspension
        return invocation.turns_seen == self._turns_seen and suspension is not None and suspension.step_count == 1

    def _find_result(self) -> Json:
        before = self._turn.summarise_changes()
        variables = VariableSnapshot(self.step.variables) if self.step.variables else None
        out = self._call_and_encode()
        if variables and variables.was_assigned():
            self.invocation.note_alteration(assigning_step=self.step.name)
        elif variables and variables.was_resized():
            self.invocation.note_alteration()
        if self._turn.has_changed_since(before):
            self.invocation.note_alteration(of_context=True)
            return self._fail_finally(CONTEXT_IN_STEP)
        return out

    def _call_and_encode(self) -> Json:
        try:
            kind, value = "answer", self._call()
        except CallFailed as why:
            kind, value = "refusal", str(why)
        except (Refused, Lacking, FinalError):
            return self._fail_finally(CONTEXT_IN_STEP)
        except BaseException as why:
            return {**describe(why), "rule": {"outage": self.step.name}}
        try:
            content = _encode(value)
        except Error as why:
            return self._fail_finally(str(why))
        if (size := content_size(content)) > MAIL_BYTES.most:
            advice = "store it elsewhere, and return a reference"
            return self._fail_finally(f"its result has {size} bytes, and {MAIL_BYTES.most} are allowed; {advice}")
        return {"mail": [{"kind": kind, "actor": STEP_SENDER, **content}]}

    def _call(self) -> Any:
        result = self.step.function(self._entry.key())
        if not hasattr(type(result), "__await__"):
            return result
        from .async_steps import AsyncStep

        step = AsyncStep()
        self._stop_async_function = step.stop
        if self._is_stopped:
            step.stop()
        return step.run(result)

    def _fail_finally(self, reason: str) -> Json:
        return {"error": reason, "trace": self.step.place, "rule": {"outage": self.step.name, "attempts": 1}}
