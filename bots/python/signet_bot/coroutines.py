"""Finds the coroutines that a handler creates and never awaits. Python itself only warns about them."""
from __future__ import annotations

import contextlib
import gc
import threading
import warnings
from typing import Any, Iterator


class _Watch(threading.local):
    found: list[str] | None = None
    is_collecting = False


_watch = _Watch()
# The interpreter calls this function for each such coroutine. Unlike the warning, no filter can suppress that call.
_warn = getattr(warnings, "_warn_unawaited_coroutine")


def _note_unawaited(coroutine: Any) -> None:
    if _watch.found is None or _watch.is_collecting:  # the collector also frees what other turns have left behind
        _warn(coroutine)
    else:
        code = coroutine.cr_code
        _watch.found.append(f"{code.co_name} ({code.co_filename}:{code.co_firstlineno})")


def _note_collection(phase: str, info: dict[str, int]) -> None:
    _watch.is_collecting = phase == "start"


setattr(warnings, "_warn_unawaited_coroutine", _note_unawaited)
gc.callbacks.append(_note_collection)


@contextlib.contextmanager
def watch_unawaited() -> Iterator[list[str]]:
    """Gives the names and places of the async functions whose coroutines this thread discards without starting them."""
    found: list[str] = []
    outer, _watch.found = _watch.found, found
    try:
        yield found
    finally:
        _watch.found = outer
