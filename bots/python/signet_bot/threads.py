"""The threads of a bot's process, apart from the main thread."""
from __future__ import annotations

import contextvars
import os
import queue
import sys
import threading
import traceback
from typing import Any, Callable


def run_or_exit(work: Callable[..., None], *arguments: Any) -> None:
    """An exception ends the process, as it would on the main thread."""
    try:
        work(*arguments)
    except BaseException as why:
        try:
            print(why if isinstance(why, SystemExit) else traceback.format_exc(), file=sys.stderr, flush=True)
        finally:
            os._exit(1)


class GrowingPool:
    """Starts each job at once, and reuses threads. The process can end while jobs run."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._lock = threading.Lock()
        self._idle = 0  # negative while jobs wait for a thread
        self._variables = contextvars.copy_context()  # a handler sees the same ones on every thread

    def submit(self, job: Callable[[], None], may_wait: bool = False) -> None:
        """Raises RuntimeError if the job needs a new thread and none can start, unless it `may_wait` for another."""
        with self._lock:
            if self._idle <= 0:
                try:
                    threading.Thread(target=self._variables.copy().run, args=[self._work], daemon=True).start()
                    self._idle += 1
                except RuntimeError:
                    if not may_wait:
                        raise
            self._idle -= 1
        self._jobs.put(job)

    def _work(self) -> None:
        while True:
            run_or_exit(self._jobs.get())
            with self._lock:
                self._idle += 1
