"""The socket on which a running handler reads rows. Without it, a turn asks with its result and runs again."""
from __future__ import annotations

import json
import os
import threading
from typing import BinaryIO

from .protocol import Json


class RowSocket:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._files: tuple[BinaryIO, BinaryIO] | None = None

    def open(self) -> None:
        """Does nothing unless the node has offered a socket."""
        if number := os.environ.get("SIGNET_ROWS_FD"):
            self._files = open(int(number), "wb", closefd=False), open(int(number), "rb", closefd=False)

    def read(self, request: Json, wanted: Json) -> Json | None:
        """Adds a range to the request and returns it. None: the turn has to ask with its result."""
        line = json.dumps({"id": request["id"], "read": wanted}).encode() + b"\n"
        with self._lock:
            files, self._files = (
                self._files,
                None,
            )  # after an interrupted exchange, the next answer would be the wrong one
            if not files:
                return None
            requests, answers = files
            requests.write(line)
            requests.flush()
            if not (answer := answers.readline()):
                return None
            self._files = files
        if found := json.loads(answer):
            request.setdefault("ranges", []).append(found)
        return found


row_socket = RowSocket()
