"""The socket on which a running handler makes a result durable. Without it, a turn asks with its result and runs again."""
from __future__ import annotations

import json
import os
import threading
from typing import BinaryIO

from .protocol import Json


class CheckpointSocket:
    """Turns wait concurrently, so that they share commits. One of their threads reads the answers for all."""

    def __init__(self) -> None:
        self._files: tuple[BinaryIO, BinaryIO] | None = None
        self._writing, self._changed = threading.Lock(), threading.Condition()
        self._answers: dict[int, bool] = {}
        self._has_reader = False

    def open(self) -> None:
        """Does nothing unless the node has offered a socket."""
        if number := os.environ.get("SIGNET_CHECKPOINTS_FD"):
            self._files = open(int(number), "wb", closefd=False), open(int(number), "rb", closefd=False)

    def record(self, run: int, result: Json) -> bool:
        """Returns when the result is durable. False: the turn has to ask with its result."""
        if not (files := self._files):
            return False
        requests, answers = files
        with self._writing:
            requests.write(json.dumps({"id": run, "outside": [result]}).encode() + b"\n")
            requests.flush()
        while True:
            with self._changed:
                self._changed.wait_for(lambda: run in self._answers or not self._has_reader)
                if run in self._answers or not self._files:
                    return self._answers.pop(run, False)
                self._has_reader = True
            self._read_answer(answers)

    def _read_answer(self, answers: BinaryIO) -> None:
        answer = None
        try:
            answer = json.loads(answers.readline() or "null")
        finally:
            with self._changed:
                if answer:
                    self._answers[answer["id"]] = answer["durable"]
                else:
                    self._files = None
                self._has_reader = False
                self._changed.notify_all()


checkpoint_socket = CheckpointSocket()
