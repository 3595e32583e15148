"""Turns an exception into the fields of a failed result."""
from __future__ import annotations

import contextlib
import errno
import os
import re
import traceback

from .diagnostics import current_run
from .errors import NO_ASYNCIO, Error
from .protocol import Json

MESSAGE_CHARACTERS_MAX = 500
NOT_AWAITABLE = "only async functions and waits, such as c.run, c.call and c.sleep, can be awaited; remove this await"


def trace_of(why: BaseException) -> str:
    """Without the frames of this package, unless it has no others."""
    frames = list(traceback.walk_tb(why.__traceback__))
    own = [each for each in frames if each[0].f_globals.get("__package__") != __package__]
    return "".join(f"{frame.f_code.co_filename}:{line} in {frame.f_code.co_name}\n" for frame, line in own or frames)


def describe(why: BaseException) -> Json:
    """Exceptions other than Error may quote a message, so only their type and place are recorded in production."""
    trace = trace_of(why)
    if isinstance(why, Error):
        return {"error": str(why), "trace": trace}
    if (run := current_run.get()) and run.is_verbose:
        with contextlib.suppress(Exception):  # its __str__ may fail
            message = " ".join(str(why)[:MESSAGE_CHARACTERS_MAX].split()).encode(errors="replace").decode()
            trace = f"message: {message}\n{trace}" if message else trace
    return {"error": type(why).__name__ + _advice_for(why), "trace": trace}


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
