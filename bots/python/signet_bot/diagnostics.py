"""Attributes printed text to its actor, and suppresses the text that an earlier run has printed."""
from __future__ import annotations

import contextlib
import contextvars
import sys
from typing import Any, Callable

from .execution import Execution
from .protocol import Json

INTERRUPTED_RUNS_MAX = 1024

current_run: contextvars.ContextVar[Run | None] = contextvars.ContextVar("run", default=None)
#: The number of writes of the runs that the node will repeat, by the seeds of their turns.
_interrupted: dict[str, int] = {}


class Run:
    """The work on one request of the node."""

    def __init__(self, request: Json, send_progress: Callable[[str], None] | None = None) -> None:
        #: Whether keys and the messages of exceptions may be shown.
        self.is_verbose = "signet:error_messages" in request.get("config", ())
        self.send_progress = send_progress  # only in the function of a step
        self._execution: Execution | None = None
        self._request, self._seed = request, request.get("seed", "")
        self._writes, self._earlier_writes = 0, _interrupted.pop(self._seed, 0)
        self._is_at_line_start = True

    def perform(self, work: Callable[..., Any], *arguments: Any) -> Any:
        for stream in sys.stdout, sys.stderr:
            if stream and type(stream.write) is not _FilteredWrite:
                with contextlib.suppress(AttributeError):
                    setattr(stream, "write", _FilteredWrite(stream.write))
        token = current_run.set(self)
        try:
            return work(*arguments)
        finally:
            current_run.reset(token)

    def follow(self, execution: Execution) -> None:
        """The run continues in this handler."""
        self._execution = execution

    def note_result(self, result: Json) -> None:
        if self._writes and result.keys() & {"begin", "read", "http"}:
            if len(_interrupted) >= INTERRUPTED_RUNS_MAX:
                _interrupted.clear()
            _interrupted[self._seed] = self._writes

    def filter(self, text: str) -> str:
        if self._is_repeated():
            return ""
        if not (self.is_verbose and text):
            return text
        name = self._request.get("actor") or "user/" + self._request.get("user", "")[:8]
        prefix = f"[{name}] "
        out = text[:-1].replace("\n", "\n" + prefix) + text[-1]
        if self._is_at_line_start:
            out = prefix + out
        self._is_at_line_start = text.endswith("\n")
        return out

    def _is_repeated(self) -> bool:
        if not self._execution:
            return False
        turn = self._execution.turn
        if not turn.is_live or turn.lacking:
            return True
        if turn.is_in_effect:
            return False
        self._writes += 1
        return self._writes <= self._earlier_writes


class _FilteredWrite:
    """Replaces the method of a stream, so that it also applies to loggers that already hold the stream."""

    def __init__(self, write: Callable[[str], int]) -> None:
        self._write = write

    def __call__(self, text: str) -> int:
        run = current_run.get()
        if not run or not isinstance(text, str):
            return self._write(text)
        token = current_run.set(None)  # one stream may write to the other
        try:
            self._write(run.filter(text))
        finally:
            current_run.reset(token)
        return len(text)
