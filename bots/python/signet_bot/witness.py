"""Finds the line at which a handler reads a clock or a source of randomness other than its context."""
from __future__ import annotations

import random
import re
import sys
import traceback
import types
from typing import Any, Callable

from .protocol import Json

CLOCK_FUNCTIONS = "(time|monotonic|perf_counter)(_ns)?|(utc)?now|today"


def witness(turn: Callable[[Json], Json], request: Json) -> Json:
    """Runs a turn for a replay. The profile function belongs to this thread, so concurrent turns do not affect it."""
    findings = []

    def watch(frame: types.FrameType, event: str, function: Any) -> None:
        if event == "c_call" and (advice := _advice_for(function)):
            callers = [each for each, _ in traceback.walk_stack(frame)]
            if not any(_module_of(each) == "logging" or each.f_code.co_name == "effect" for each in callers):
                own = next(filter(_is_own_code, callers), frame)
                findings.append(f"{advice}; who asks: {own.f_code.co_filename}:{own.f_lineno}")

    before = sys.getprofile()
    sys.setprofile(watch)
    try:
        result = turn(request)
    finally:
        sys.setprofile(before)
    return {"id": request["id"], "error": "it is not deterministic", "trace": findings[0]} if findings else result


def _is_own_code(frame: types.FrameType) -> bool:
    return _module_of(frame) not in sys.stdlib_module_names and frame.f_globals.get("__package__") != __package__


def _module_of(frame: types.FrameType) -> str | None:
    return frame.f_globals.get("__name__")


def _advice_for(function: Any) -> str | None:
    """For a built-in function that a handler must not call."""
    owner, name = getattr(function, "__self__", None), function.__name__
    if getattr(owner, "__name__", "") in ("time", "datetime", "date") and re.fullmatch(CLOCK_FUNCTIONS, name):
        return "it asks the system clock: use c.now_ms"
    if owner is getattr(random, "_inst") or name in ("urandom", "getrandom"):
        return "it asks a source of randomness: use c.random"
    return None
