"""Runs the async function of a step on the shared event loop. Most bots never import this module, nor asyncio."""
from __future__ import annotations

import asyncio
import contextlib
import functools
import os
import sys
import threading
from typing import Any, Awaitable

from .errors import CallFailed

BLOCKED_LOOP_S = 10
_starting_loop = threading.Lock()


@functools.cache
def _shared_loop() -> asyncio.AbstractEventLoop:
    """All async functions run on one loop, so that they can share clients and connection pools."""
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


class AsyncStep:
    def __init__(self) -> None:
        self._task: asyncio.Task[Any] | None = None
        self._is_stopped = False
        self._should_wake = threading.Event()

    def run(self, awaitable: Awaitable[Any]) -> Any:
        """Blocks until it has ended."""
        with _starting_loop:
            loop = _shared_loop()
        future = asyncio.run_coroutine_threadsafe(self._await(awaitable), loop)
        future.add_done_callback(lambda _: self._should_wake.set())
        self._should_wake.wait()
        if self._is_stopped:
            _exit_if_loop_is_blocked()
        try:
            return future.result()
        except Exception as why:  # a TaskGroup raises a group of exceptions
            raise next((each for each in getattr(why, "exceptions", ()) if isinstance(each, CallFailed)), why)

    def stop(self) -> None:
        self._is_stopped = True
        if self._task:
            self._task.get_loop().call_soon_threadsafe(self._task.cancel)
        self._should_wake.set()

    async def _await(self, awaitable: Awaitable[Any]) -> Any:
        self._task = asyncio.current_task()
        if self._is_stopped:
            self.stop()
        return await awaitable
