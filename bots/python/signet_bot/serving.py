"""The process of a bot: it reads requests from standard input and writes results to standard output."""
from __future__ import annotations

import contextlib
import contextvars
import ctypes
import functools
import itertools
import os
import re
import stat
import sys
import threading
from typing import BinaryIO, Callable, Iterator

from .checkpoint_socket import checkpoint_socket
from .json_text import dump_json, parse_json
from .protocol import Json
from .row_socket import row_socket
from .runner import Runner
from .step_server import StepServer
from .threads import run_or_exit
from .witness import witness

# The stack of a thread counts fully towards the memory limit, and the default is 8 MiB.
THREAD_STACK_BYTES = 2 * 1024 * 1024


@functools.cache
def claim_output() -> BinaryIO:
    """Reserves standard output for the protocol. From now on, whatever Python or C code prints goes to the log."""
    results = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    if sys.__stdout__:
        sys.__stdout__.reconfigure(line_buffering=True, errors="backslashreplace")
    return results


def prepare_script(source: bytes) -> None:
    """A packaged script calls this before its own code, so that nothing that its imports print can precede a result on its line.

    A script that does not run a Bot may write the protocol itself, and keeps its standard output.
    """
    names = re.findall(rb"(\w+) *= *(?:signet_bot\.)?Bot\(", source) if b"signet_bot" in source else []
    if any(name + b".run()" in source for name in names):
        claim_output()


class ResultWriter:
    """Any thread may write. What was printed before a result reaches the log first."""

    def __init__(self) -> None:
        self._results, self._lock = claim_output(), threading.Lock()
        self._flush_c_streams = ctypes.PyDLL(None).fflush

    def end_open_line(self) -> None:
        """An import may have left one."""
        if stat.S_ISSOCK(os.fstat(self._results.fileno()).st_mode):  # a node reads it
            self._results.write(b"\n")
        self._flush_log()

    def write(self, result: Json) -> None:
        line = (dump_json(result) + "\n").encode()
        self._flush_log()
        with self._lock:
            self._results.write(line)
            self._results.flush()

    def _flush_log(self) -> None:
        """Python buffers incomplete lines, and the C library buffers everything that an extension prints."""
        for stream in sys.__stdout__, sys.__stderr__:
            if stream and not stream.closed:
                stream.flush()
        self._flush_c_streams(None)


def serve(manifest: Json, runner: Runner) -> None:
    if sys.argv[1:] == ["--describe"]:
        return ResultWriter().write(manifest)
    if sys.stdin.isatty():
        sys.exit(f"{manifest['name']} is a bot for Signet: a node starts it. --describe shows what it says of itself.")
    writer = ResultWriter()
    is_witnessed = sys.argv[1:2] == ["--witness"] and sys.argv[2:] != ["0"]

    def handle(request: Json) -> None:
        result = witness(runner.turn, request) if is_witnessed else runner.turn(request)
        writer.write(result)
        if result.get("error") == "MemoryError":  # only the end of the process frees what was leaked
            sys.exit("no memory is left: this process ends, for another to begin")

    writer.end_open_line()
    row_socket.open()
    checkpoint_socket.open()
    requests = map(parse_json, map(bytes.decode, map(bytes.rstrip, os.fdopen(os.dup(0), "rb"))))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # a handler that reads its input finds it empty
    threading.stack_size(THREAD_STACK_BYTES)
    parallel = manifest.get("parallel", 1)
    with _in_threads(handle, parallel) if parallel > 1 else contextlib.nullcontext(handle) as start_turn:
        for request in requests:
            if "step" in request or "stop" in request:  # the node uses this process for steps
                return StepServer(runner, itertools.chain([request], requests), start_turn, writer.write).serve()
            start_turn(request)


@contextlib.contextmanager
def _in_threads(handle: Callable[[Json], None], count: int) -> Iterator[Callable[[Json], None]]:
    import concurrent.futures  # most bots do not need to pay for this import

    def submit(request: Json) -> None:
        variables = contextvars.copy_context()
        with contextlib.suppress(RuntimeError):  # no memory for another thread: the turn waits for one that exists
            pool.submit(lambda: variables.run(run_or_exit, handle, request))

    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        pool.submit(int).result()  # without any thread, the process fails here
        yield submit
