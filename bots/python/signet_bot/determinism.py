"""In a handler that can wait, the wall clock, `random` and `uuid` take their values from the turn, and entropy is an error.

Importing this module replaces those functions with ones that first look for such a handler. Everywhere else they do what
they did before.
"""
from __future__ import annotations

import contextvars
import datetime
import functools
import importlib
import os
import random
import sys
import time
import types
from typing import Any, Callable

from .errors import FinalError
from .execution import Execution
from .patching import bound_methods_of, replace_references, set_builtin_attribute
from .turn_sources import TurnSources

NO_ENTROPY = (
    "a handler that can wait cannot use the system's entropy, because a replay would get other values; "
    "create the secret in a step (c.run), or use a UUID of version 4"
)
#: What these packages do is no part of the handler, and need not happen in every replay.
EXEMPT_PACKAGES = frozenset({"logging", "importlib", "_frozen_importlib", "tempfile", "bdb"})

#: Is called with the sources, the real function and the arguments.
Substitute = Callable[..., Any]

_sources: contextvars.ContextVar[TurnSources | None] = contextvars.ContextVar("sources", default=None)


def make_deterministic(execution: Execution) -> None:
    """From now on, in this contextvars.Context."""
    _sources.set(TurnSources(execution))


def _find_sources() -> TurnSources | None:
    """For the caller of the function that calls this one. None: it gets the real values."""
    sources = _sources.get()
    if sources is None or sources.is_in_effect:
        return None
    frame: types.FrameType | None = sys._getframe(2)
    while frame and frame.f_globals.get("__package__") != __package__:
        if str(frame.f_globals.get("__name__")).partition(".")[0] in EXEMPT_PACKAGES:
            return None
        frame = frame.f_back
    return sources


def _resolve(module: str, name: str) -> Any:
    return getattr(importlib.import_module(module), name)


class _Redirected:
    """Like a built-in function, and unlike a Python function, it does not become a method when a class holds it."""

    __slots__ = "_real", "_substitute", "_location"

    def __init__(self, module: str, name: str, substitute: Substitute) -> None:
        self._real, self._substitute, self._location = _resolve(module, name), substitute, (module, name)

    def __call__(self, *arguments: Any, **keywords: Any) -> Any:
        if sources := _find_sources():
            return self._substitute(sources, self._real, *arguments, **keywords)
        return self._real(*arguments, **keywords)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)

    def __reduce__(self) -> tuple[Any, ...]:
        return _resolve, self._location


def _seconds(sources: TurnSources) -> float:
    return sources.now_ms() / 1000


def _nanoseconds(sources: TurnSources) -> int:
    return sources.now_ms() * 1_000_000


def _convert_time(sources: TurnSources, real: Any, seconds: float | None = None) -> Any:
    return real(_seconds(sources) if seconds is None else seconds)


def _format_time(sources: TurnSources, real: Any, *arguments: Any, without_time: int) -> str:
    if len(arguments) == without_time:
        return real(*arguments, time.localtime(_seconds(sources)))
    return real(*arguments)


def _read_clock(sources: TurnSources, real: Any, clock: int, *, read: Callable[[TurnSources], float]) -> float:
    return read(sources) if clock == time.CLOCK_REALTIME else real(clock)


def _draw(sources: TurnSources, real: Any, /, *arguments: Any, **keywords: Any) -> Any:
    return getattr(sources.generator(), real.__name__)(*arguments, **keywords)


def _refuse_entropy(sources: TurnSources, real: Any, *arguments: Any, **keywords: Any) -> Any:
    raise FinalError(NO_ENTROPY)


def _list_substitutes() -> dict[tuple[str, str], Substitute]:
    substitutes: dict[tuple[str, str], Substitute] = {
        ("time", "time"): lambda sources, real: _seconds(sources),
        ("time", "time_ns"): lambda sources, real: _nanoseconds(sources),
        ("time", "clock_gettime"): functools.partial(_read_clock, read=_seconds),
        ("time", "clock_gettime_ns"): functools.partial(_read_clock, read=_nanoseconds),
        ("time", "gmtime"): _convert_time,
        ("time", "localtime"): _convert_time,
        ("time", "ctime"): _convert_time,
        ("time", "asctime"): functools.partial(_format_time, without_time=0),
        ("time", "strftime"): functools.partial(_format_time, without_time=1),
        ("uuid", "uuid1"): lambda sources, real, *arguments, **keywords: sources.uuid1(*arguments, **keywords),
        ("uuid", "uuid4"): lambda sources, real: sources.uuid4(),
        ("os", "urandom"): _refuse_entropy,  # `secrets` and random.SystemRandom use it
    }
    if hasattr(os, "getrandom"):  # tests also run on other systems than Linux
        substitutes["os", "getrandom"] = _refuse_entropy
    for name in getattr(random, "__all__"):
        if not isinstance(getattr(random, name), type):
            substitutes["random", name] = _draw
    return substitutes


def _redirect_class_method(owner: type, name: str, substitute: Substitute) -> None:
    real = vars(owner)[name]

    def method(cls: type, *arguments: Any, **keywords: Any) -> Any:
        if sources := _find_sources():
            return substitute(cls, _seconds(sources), *arguments, **keywords)
        return real.__get__(None, cls)(*arguments, **keywords)

    method.__name__, method.__doc__ = name, real.__doc__
    set_builtin_attribute(owner, name, classmethod(method))


def _redirect_seeding() -> None:
    """A random.Random without a seed would take one from the system."""
    real = random.Random.seed

    @functools.wraps(real)
    def seed(self: random.Random, a: Any = None, version: int = 2) -> None:
        if a is None and (sources := _find_sources()):
            a = sources.derive("seed")
        real(self, a, version)

    setattr(random.Random, "seed", seed)


def _install() -> None:
    replacements = [(_resolve(*where), _Redirected(*where, each)) for where, each in _list_substitutes().items()]
    _redirect_seeding()
    _redirect_class_method(datetime.datetime, "now", lambda cls, now, tz=None: cls.fromtimestamp(now, tz))
    _redirect_class_method(datetime.datetime, "utcnow", lambda cls, now: cls.utcfromtimestamp(now))
    _redirect_class_method(datetime.date, "today", lambda cls, now: cls.fromtimestamp(now))
    for method in bound_methods_of(datetime.datetime, datetime.date):
        if method.__name__ in ("now", "utcnow", "today"):
            replacements.append((method, getattr(method.__self__, method.__name__)))
    replace_references(replacements)


_install()
