"""The lines of the protocol: requests on standard input, and results on standard output."""
from __future__ import annotations

import ctypes
import functools
import io
import os
import stat
import sys
import threading
from typing import Any, BinaryIO, Iterator

from .json_text import dump_json, parse_json
from .protocol import Json

INPUT_BUFFER_BYTES = 64 * 1024


@functools.cache
def claim_output() -> BinaryIO:
    """Reserves standard output for the protocol. From now on, whatever Python or C code prints goes to the log."""
    results = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    if sys.__stdout__:
        sys.__stdout__.reconfigure(line_buffering=True, errors="backslashreplace")
    return results


class ResultWriter:
    """Any thread may write. What was printed before a result reaches the log first."""

    def __init__(self) -> None:
        self._results, self._lock = claim_output(), threading.Lock()
        self._flush_c_streams = ctypes.PyDLL(None).fflush
        self._deferred = ""

    def end_open_line(self) -> None:
        """An import may have left one."""
        if stat.S_ISSOCK(os.fstat(self._results.fileno()).st_mode):  # a node reads it
            self._results.write(b"\n")
        self._flush_log()

    def write(self, result: Json) -> None:
        """Returns when the result has left the process."""
        self._send(dump_json(result) + "\n")

    def defer(self, result: Json) -> None:
        """The result leaves with the next one, or with flush(). Each system call also wakes the node."""
        line = dump_json(result) + "\n"
        with self._lock:
            self._deferred += line

    def flush(self) -> None:
        if self._deferred:
            self._send("")

    def _send(self, line: str) -> None:
        with self._lock:
            self._flush_log()
            self._results.write((self._deferred + line).encode())
            self._deferred = ""
            self._results.flush()

    def _flush_log(self) -> None:
        """Python buffers incomplete lines, and the C library buffers everything that an extension prints."""
        for stream in sys.__stdout__, sys.__stderr__:
            if stream and not stream.closed:
                stream.flush()
        self._flush_c_streams(None)


class _Input(io.FileIO):
    """The process never waits for requests while it has a deferred result."""

    def __init__(self, writer: ResultWriter) -> None:
        super().__init__(os.dup(0), "rb")
        self._writer = writer

    def readinto(self, buffer: Any) -> int | None:
        self._writer.flush()
        return super().readinto(buffer)


def claim_input(writer: ResultWriter) -> Iterator[Json]:
    """Reserves standard input for the protocol, and returns the requests. A handler that reads its input finds it empty."""
    lines = io.BufferedReader(_Input(writer), INPUT_BUFFER_BYTES)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    return map(parse_json, map(bytes.decode, map(bytes.rstrip, lines)))
