"""The ways in which a handler ends early."""
from __future__ import annotations

import contextlib
import errno
import os
import re
import sys
import traceback
import types

from .diagnostics import current_run

MESSAGE_CHARACTERS_MAX = 500
LATE, CANCELLED = "There was no answer in time.", "The invocation was cancelled."
NO_ASYNCIO = "a handler has no asyncio event loop; use c.sleep, c.all or c.first, or pass an async function to c.run"
NOT_AWAITABLE = "only async functions and waits, such as c.run, c.call and c.sleep, can be awaited; remove this await"


class Error(Exception):
    """Why a handler failed. Its text is kept for the operator, so it must not contain the content of a message."""


class CallFailed(Exception):
    """A step has failed finally, the callee has refused or failed, the call would deadlock, the wait is `late`, or this invocation was `cancelled`.

    A handler that does not catch it refuses its input with the same sentence.
    """

    _abandoned_step: str | None = None  # kept here too, because a finally block can await more steps

    def __init__(self, sentence: str, late: bool = False, cancelled: bool = False) -> None:
        super().__init__(sentence)
        self.late, self.cancelled = late, cancelled


class Refused(BaseException):
    """It is no Exception, so that handlers do not catch it by accident."""


class Lacking(BaseException):
    """The run cannot continue: the node must first supply rows or a response, or an effect has failed finally."""


def describe(why: BaseException) -> dict[str, str]:
    """Exceptions other than Error may quote a message, so only their type and place are recorded in production."""
    place = "".join(f"{at.filename}:{at.lineno} in {at.name}\n" for at in traceback.extract_tb(why.__traceback__))
    if (run := current_run.get()) and run.is_verbose and not isinstance(why, Error):
        with contextlib.suppress(Exception):  # its __str__ may fail
            message = " ".join(str(why)[:MESSAGE_CHARACTERS_MAX].split()).encode(errors="replace").decode()
            place = f"message: {message}\n{place}" if message else place
    return {"error": str(why) if isinstance(why, Error) else type(why).__name__ + _advice_for(why), "trace": place}


def _advice_for(why: BaseException) -> str:
    if type(why) is RuntimeError and re.match("no running event loop|There is no current event loop", str(why)):
        return ": " + NO_ASYNCIO
    if type(why) is TypeError and re.search("can't be (used in 'await' expression|awaited)$", str(why)):
        return ": " + NOT_AWAITABLE
    # These point to a rule or a limit of the sandbox, and the node recognises the limits.
    if isinstance(why, OSError) and why.errno in (errno.EMFILE, errno.ENOMEM, errno.ENOSYS):
        return ": " + os.strerror(why.errno)
    if type(why) is RuntimeError and str(why) == "can't start new thread":
        return ": can't start new thread"
    return ""


def frame_of_caller() -> types.FrameType:
    """The innermost frame outside this package."""
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    return frame


def place_of_caller() -> str:
    frame = frame_of_caller()
    return f"{frame.f_code.co_filename}:{frame.f_lineno}"
