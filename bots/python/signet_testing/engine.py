"""The connection to `signet bot world`. tools/cli/world/test_process.hpp describes the protocol."""
from __future__ import annotations

import atexit
import contextlib
import json
import os
import shutil
import subprocess
import threading
from typing import Callable

from signet_bot.protocol import Json

PROTOCOL_VERSION = 1
NEXT_STEP = "install Signet from the release of this SDK, and add it to PATH or set SIGNET_BINARY to its path"


class Engine:
    """One process, which serves all environments of this process."""

    _shared: Engine | None = None

    def __init__(self) -> None:
        wanted = os.environ.get("SIGNET_BINARY") or "signet"
        if not (program := shutil.which(wanted)):
            raise FileNotFoundError(f"the test environment cannot find the program {wanted}; {NEXT_STEP}")
        self._process = subprocess.Popen([program, "bot", "world"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._process.stdin and self._process.stdout
        self._input, self._output = self._process.stdin, self._process.stdout
        self._lock, self._owner = threading.RLock(), os.getpid()
        #: The environments that the test no longer refers to.
        self.closed: list[int] = []
        atexit.register(self._stop)

    @classmethod
    def shared(cls) -> Engine:
        if not cls._shared or cls._shared._input.closed or cls._shared._owner != os.getpid():
            cls._shared = Engine()
        return cls._shared

    def open(self, seed: int) -> Json:
        closed = [self.closed.pop() for _ in range(len(self.closed))]
        arguments = {"version": PROTOCOL_VERSION, "seed": seed, "has_faults": seed != 0, "closed": closed}
        reply = self.command("open", 0, arguments, lambda header, request: {})
        if "failure" in reply:
            raise RuntimeError(reply["failure"])
        return reply["value"]

    def command(self, name: str, world: int, arguments: Json, answer: Callable[[Json, Json], Json]) -> Json:
        """Returns the reply. What `answer` raises ends the command, and is raised again."""
        line, raised = json.dumps([name, world, arguments]), None
        with self._lock:
            while "call" in (reply := self._exchange(line)):
                request = json.loads(self._output.readline())
                try:
                    line = json.dumps(answer(reply, request))
                except BaseException as why:
                    line, raised = "null", why
        if raised:
            raise raised
        return reply

    def _exchange(self, line: str) -> Json:
        try:
            self._input.write(line.encode() + b"\n")
            self._input.flush()
            return json.loads(self._output.readline())
        except BaseException as why:  # after an interruption, the next line would answer the wrong command
            self._stop()
            if isinstance(why, (OSError, ValueError)):
                raise RuntimeError(f"`signet bot world` has ended; {NEXT_STEP}") from None
            raise

    def _stop(self) -> None:
        if not self._input.closed and self._owner == os.getpid():
            self._output.close()
            with contextlib.suppress(BrokenPipeError):
                self._input.close()
            with contextlib.suppress(subprocess.TimeoutExpired):  # a forked child may still hold its input open
                self._process.wait(1)
