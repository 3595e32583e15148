"""Runs the function of a step (c.run), and encodes how it has ended."""
from __future__ import annotations

import collections.abc
import contextlib
import functools
import json
import os
import sys
import threading
from typing import TYPE_CHECKING, Any, Awaitable, Callable

from .diagnostics import Run
from .errors import CallFailed, Error, Lacking, Refused, describe
from .members import StepFunction
from .protocol import HOUR_MS, STEP_SENDER, Json, read_bytes, write_bytes
from .values import check_value

if TYPE_CHECKING:
    import asyncio

    from .invocation import Invocation

RESULT_BYTES_MAX = 64 * 1024
CONTEXT_IN_STEP = "a step cannot change the context, read tables or wait; return a result, or refuse with CallFailed"
BLOCKED_LOOP_S = 10
_starting_loop = threading.Lock()


def make_policy(timeout_ms: int, attempts: int | None, retry_ms: int | None) -> Json:
    if not 1 <= timeout_ms <= 24 * HOUR_MS:
        raise Error("the timeout of a step must be from 1 ms to 24 hours")
    limits = {name: value for name, value in (("attempts", attempts), ("retry_ms", retry_ms)) if value is not None}
    if not all(isinstance(each, int) and each >= 1 for each in limits.values()):
        raise Error("the attempts and the retry time of a step must be at least 1")
    return {"timeout_ms": timeout_ms, **limits}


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


def _exit_if_loop_is_blocked() -> None:
    """The node then starts the other steps again in another process."""
    has_run = threading.Event()
    _shared_loop().call_soon_threadsafe(has_run.set)
    if not has_run.wait(BLOCKED_LOOP_S):
        print("an async step blocks the event loop; declare blocking functions with def", file=sys.stderr, flush=True)
        os._exit(1)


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

    def __init__(self, invocation: Invocation, step: StepFunction, run: Run) -> None:
        self._invocation, self._step, self._run = invocation, step, run
        self._task: Any = None
        self._is_stopped = False
        self._should_wake = threading.Event()

    def run(self, send_progress: Callable[[str], None]) -> Json:
        """Blocks until the function has ended."""
        running = self._invocation.c._progress_senders
        self._run.send_progress = send_progress
        running.append(send_progress)
        try:
            return self._run.perform(self._find_result)
        finally:
            running.remove(send_progress)

    def _find_result(self) -> Json:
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
        self._should_wake.set()

    def _call(self) -> Any:
        result = self._step.function(self._step.key)
        if not isinstance(result, collections.abc.Awaitable):
            return result
        import asyncio

        with _starting_loop:
            loop = _shared_loop()
        future = asyncio.run_coroutine_threadsafe(self._await(result), loop)
        future.add_done_callback(lambda _: self._should_wake.set())
        self._should_wake.wait()
        if self._is_stopped:
            _exit_if_loop_is_blocked()
        try:
            return future.result()
        except Exception as why:  # a TaskGroup raises a group of exceptions
            raise next((each for each in getattr(why, "exceptions", ()) if isinstance(each, CallFailed)), why)

    async def _await(self, awaitable: Awaitable[Any]) -> Any:
        import asyncio

        self._task = asyncio.current_task()
        if self._is_stopped:
            self.stop()
        return await awaitable

    def _fail_finally(self, reason: str) -> Json:
        return {"error": reason, "trace": self._step.place, "rule": {"outage": self._step.name, "attempts": 1}}
