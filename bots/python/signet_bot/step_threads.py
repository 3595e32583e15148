"""Runs each step on a thread, and reuses the threads."""
from __future__ import annotations

import functools
import queue
import threading
from typing import Callable

from .errors import describe
from .protocol import Json
from .steps import Attempt


class StepThreads:
    def __init__(self, write: Callable[[Json], None]) -> None:
        """`write` is called on any thread."""
        self._write, self._threads = write, 0
        self._running: dict[int, Attempt] = {}
        self._waiting: queue.SimpleQueue[int] = queue.SimpleQueue()

    def start(self, id: int, attempt: Attempt | Json) -> None:
        if isinstance(attempt, dict):
            return self._write({"id": id, **attempt})
        if len(self._running) == self._threads:
            try:
                threading.Thread(target=self._work, daemon=True).start()
                self._threads += 1
            except RuntimeError as why:
                return self._write({"id": id, **describe(why)})
        self._running[id] = attempt
        self._waiting.put(id)

    def stop(self, id: int) -> None:
        if attempt := self._running.get(id):
            attempt.stop()

    def _send_progress(self, id: int, text: str) -> None:
        self._write({"id": id, "progress": text})

    def _work(self) -> None:
        while True:
            id = self._waiting.get()
            try:
                result = self._running[id].run(functools.partial(self._send_progress, id))
            except Exception as why:  # such as a MemoryError while the result is encoded
                result = describe(why)
            del self._running[id]
            self._write({"id": id, **result})
