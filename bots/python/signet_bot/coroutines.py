"""Finds the coroutines that a handler creates and never awaits. Python itself only warns about them."""
from __future__ import annotations

import contextvars
import gc
import threading
import warnings
from typing import Any


class _Collector(threading.local):
    is_running = False


_collector = _Collector()
_found: contextvars.ContextVar[list[str] | None] = contextvars.ContextVar("unawaited", default=None)
# The interpreter calls this function for each such coroutine. Unlike the warning, no filter can suppress that call.
_warn = getattr(warnings, "_warn_unawaited_coroutine")


def _note_unawaited(coroutine: Any) -> None:
    found = _found.get()
    if found is None or _collector.is_running:  # the collector also frees what other turns have left behind
        _warn(coroutine)
    else:
        code = coroutine.cr_code
        found.append(f"{code.co_name} ({code.co_filename}:{code.co_firstlineno})")


def _note_collection(phase: str, info: dict[str, int]) -> None:
    _collector.is_running = phase == "start"


setattr(warnings, "_warn_unawaited_coroutine", _note_unawaited)
gc.callbacks.append(_note_collection)


def watch_unawaited(found: list[str]) -> None:
    """From now on, `found` gets the name and place of each coroutine that is discarded unstarted in this contextvars.Context."""
    _found.set(found)
