"""Runs the function of a step (c.run), and encodes how it has ended."""
from __future__ import annotations

import collections.abc
import contextlib
import functools
import json
import threading
import types
from typing import TYPE_CHECKING, Any, Awaitable, Callable

from .errors import CallFailed, Error, Lacking, Refused, describe, frame_of_caller, place_of_caller
from .members import StepFunction
from .protocol import HOUR_MS, STEP_SENDER, Json, read_bytes, write_bytes
from .values import check_value

if TYPE_CHECKING:
    import asyncio

    from .invocation import Invocation

RESULT_BYTES_MAX = 64 * 1024
CONTEXT_IN_STEP = (
    "a step cannot change the context, read tables or wait; read what it needs beforehand, and return a result"
)
HAS_STAR_ARGUMENTS = 0x04  # inspect.CO_VARARGS, without the cost of that import
_starting_loop = threading.Lock()


def make_policy(timeout_ms: int, attempts: int | None, retry_ms: int | None) -> Json:
    if not 1 <= timeout_ms <= 24 * HOUR_MS:
        raise Error("the timeout of a step must be from 1 ms to 24 hours")
    limits = {name: value for name, value in (("attempts", attempts), ("retry_ms", retry_ms)) if value is not None}
    if not all(isinstance(each, int) and each >= 1 for each in limits.values()):
        raise Error("the attempts and the retry time of a step must be at least 1")
    return {"timeout_ms": timeout_ms, **limits}


def check_takes_key(function: Callable[..., Any]) -> None:
    """The TypeError of this common mistake would otherwise be retried for hours."""
    if isinstance(function, types.FunctionType) and not function.__code__.co_flags & HAS_STAR_ARGUMENTS:
        count = function.__code__.co_argcount
        if count == 0 or count - len(function.__defaults__ or ()) > 1:
            raise Error(f"{place_of_caller()}: the function of a step takes one argument, its idempotency key")


def bind_variables(function: Callable[[str], Any]) -> Callable[[str], Any]:
    """Gives a closure the values that the handler's variables have now. Otherwise all steps from one loop would see its last value."""
    if not isinstance(function, types.FunctionType) or not function.__closure__:
        return function
    names = _variables_of_handler()
    cells = tuple(
        _copy_cell(cell) if name in names else cell
        for name, cell in zip(function.__code__.co_freevars, function.__closure__)
    )
    bound = types.FunctionType(function.__code__, function.__globals__, None, function.__defaults__, cells)
    bound.__kwdefaults__ = function.__kwdefaults__
    return bound


def _variables_of_handler() -> set[str]:
    """Those that closures can capture, in the frames between c.run and the part of the SDK that runs the handler."""
    names: set[str] = set()
    frame: types.FrameType | None = frame_of_caller()
    while frame and frame.f_globals.get("__package__") != __package__:
        names.update(frame.f_code.co_cellvars)
        frame = frame.f_back
    return names


def _copy_cell(cell: types.CellType) -> types.CellType:
    try:
        return types.CellType(cell.cell_contents)
    except ValueError:  # the variable has no value yet
        return cell


@functools.cache
def _shared_loop() -> asyncio.AbstractEventLoop:
    """All async functions run on one loop, so that they can share clients and connection pools."""
    import asyncio  # most bots do not need to pay for this import

    loop = asyncio.new_event_loop()

    def run() -> None:
        while True:
            with contextlib.suppress(SystemExit, KeyboardInterrupt):  # these fail their step, and also leave the loop
                loop.run_forever()

    threading.Thread(target=run, daemon=True).start()
    return loop


def _encode(result: Any) -> Json:
    if isinstance(result, (bytes, bytearray, memoryview)):
        return {"type": "bytes", **write_bytes(bytes(result), "text")}
    try:
        check_value(result, "its result", False)
        if isinstance(result, str):
            return {"type": "text", "text": result}
        return {"type": "json", "text": json.dumps(result, separators=(",", ":"), ensure_ascii=False)}
    except (RecursionError, ValueError):
        raise Error("its result contains itself, or exceeds the limits of JSON") from None


class Attempt:
    """One run of the function. It holds the invocation, so that the handler is not closed meanwhile."""

    def __init__(self, invocation: Invocation, step: StepFunction) -> None:
        self._invocation, self._step = invocation, step
        self._task: Any = None
        self._is_stopped = False

    def run(self) -> Json:
        """Blocks until the function has ended."""
        c, rule = self._invocation.c, {"outage": self._step.name}
        before = c._summarise_changes()
        try:
            kind, value = "answer", self._call()
        except CallFailed as why:
            kind, value = "refusal", str(why)
        except (Refused, Lacking):
            return self._fail_finally(CONTEXT_IN_STEP)
        except BaseException as why:
            kind, value = "", describe(why)
        if c._summarise_changes() != before:
            return self._fail_finally(CONTEXT_IN_STEP)
        if not kind:
            return {**value, "rule": rule}
        try:
            content = _encode(value)
        except Error as why:
            return self._fail_finally(str(why))
        if (size := len(read_bytes(content, "text"))) > RESULT_BYTES_MAX:
            advice = "store it elsewhere, and return a reference"
            return self._fail_finally(f"its result has {size} bytes, and {RESULT_BYTES_MAX} are allowed; {advice}")
        return {"mail": [{"kind": kind, "actor": STEP_SENDER, **content}]}

    def stop(self) -> None:
        """Cancels an async function. Any other function ends only with its process."""
        self._is_stopped = True
        if self._task:
            self._task.get_loop().call_soon_threadsafe(self._task.cancel)

    def _call(self) -> Any:
        result = self._step.function(self._step.key)
        if not isinstance(result, collections.abc.Awaitable):
            return result
        import asyncio

        with _starting_loop:
            loop = _shared_loop()
        return asyncio.run_coroutine_threadsafe(self._await(result), loop).result()

    async def _await(self, awaitable: Awaitable[Any]) -> Any:
        import asyncio

        self._task = asyncio.current_task()
        if self._is_stopped:
            self.stop()
        return await awaitable

    def _fail_finally(self, reason: str) -> Json:
        return {"error": reason, "trace": self._step.place, "rule": {"outage": self._step.name, "attempts": 1}}
