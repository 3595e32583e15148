"""Attributes printed text to its actor, and suppresses the text that an earlier run has printed."""
from __future__ import annotations

import contextlib
import contextvars
import sys
from typing import TYPE_CHECKING, Any, Callable

if TYPE_CHECKING:
    from .context import Context

INTERRUPTED_RUNS_MAX = 1024

current_run: contextvars.ContextVar[Run | None] = contextvars.ContextVar("run", default=None)
#: The number of writes of the runs that the node will repeat, by the seeds of their turns.
_interrupted: dict[str, int] = {}


class Run:
    """The work on one request of the node."""

    def __init__(self, request: dict[str, Any]) -> None:
        #: Whether keys and the messages of exceptions may be shown.
        self.is_verbose = "signet:error_messages" in request.get("config", ())
        self.context: Context | None = None
        self.send_progress: Callable[[str], None] | None = None  # only in the function of a step
        self._request, self._seed = request, request.get("seed", "")
        self._writes, self._earlier_writes = 0, _interrupted.pop(self._seed, 0)
        self._is_at_line_start = True

    def perform(self, work: Callable[[], Any]) -> Any:
        for stream in sys.stdout, sys.stderr:
            if stream and not isinstance(stream.write, _FilteredWrite):
                with contextlib.suppress(AttributeError):
                    setattr(stream, "write", _FilteredWrite(stream.write))
        token = current_run.set(self)
        try:
            return work()
        finally:
            current_run.reset(token)

    def note_result(self, result: dict[str, Any]) -> None:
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
        out = prefix * self._is_at_line_start + text[:-1].replace("\n", "\n" + prefix) + text[-1]
        self._is_at_line_start = text.endswith("\n")
        return out

    def _is_repeated(self) -> bool:
        c = self.context
        if c and (c.request is not c._now or c._lacking):
            return True
        if not c or c._is_in_effect:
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


def follow(c: Context) -> None:
    """The current run continues in the handler of this context."""
    if run := current_run.get():
        run.context = c
