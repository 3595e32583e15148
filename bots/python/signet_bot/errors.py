"""The ways in which a handler ends early."""
from __future__ import annotations

import sys
import types

LATE, CANCELLED = "There was no answer in time.", "The invocation was cancelled."
NO_ASYNCIO = "a handler has no asyncio event loop; use c.sleep, c.all or c.first, or pass an async function to c.run"


class Error(Exception):
    """Why a handler failed. Its text is kept for the operator, so it must not contain the content of a message."""


class FinalError(Error):
    """Another attempt would fail in the same way, so a turn that does not catch it becomes a dead letter at once."""


class CallFailed(Exception):
    """A step has failed finally, the callee has refused or failed, the call would deadlock, the wait is `late`, or this invocation was `cancelled`.

    If it leaves the handler, the sender is refused with the same sentence. If nobody can act on that, it becomes a dead letter.
    """

    #: For the operator: what has failed, without its content. None: the handler has raised it by itself.
    subject: str | None = None
    #: The work has not been refused, but has timed out or run out of attempts. Its outcome is unknown.
    is_given_up = False
    #: It has ended a wait that came after another failure.
    follows_failure = False

    def __init__(self, sentence: str, late: bool = False, cancelled: bool = False) -> None:
        super().__init__(sentence)
        self.late, self.cancelled = late, cancelled


def failure_of(subject: str, sentence: str, late: bool = False, is_given_up: bool = False) -> CallFailed:
    failure = CallFailed(sentence, late)
    failure.subject, failure.is_given_up = subject, late or is_given_up
    return failure


class Refused(BaseException):
    """It is no Exception, so that handlers do not catch it by accident."""


class Lacking(BaseException):
    """The run cannot continue: the node must first supply rows or a response, or an effect has failed finally."""


def frame_of_caller() -> types.FrameType:
    """The innermost frame outside this package."""
    frame = sys._getframe(1)
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    return frame


def place_of(frame: types.FrameType) -> str:
    return f"{frame.f_code.co_filename}:{frame.f_lineno}"


def place_of_caller() -> str:
    return place_of(frame_of_caller())
