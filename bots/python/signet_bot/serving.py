"""The process of a bot: it reads requests from standard input and writes results to standard output."""
from __future__ import annotations

import contextlib
import functools
import json
import os
import re
import stat
import sys
import threading
import traceback
from typing import TYPE_CHECKING, BinaryIO, Callable, Iterable, Iterator

from .checkpoint_socket import checkpoint_socket
from .protocol import Json
from .row_socket import row_socket
from .step_threads import StepThreads

if TYPE_CHECKING:
    from .bot import Bot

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


def serve(bot: Bot) -> None:
    is_description = sys.argv[1:] == ["--describe"]
    if sys.stdin.isatty() and not is_description:
        sys.exit(
            f"{bot.manifest['name']} is a bot for Signet: a node starts it. --describe shows what it says of itself."
        )
    results, writing, flush_log = claim_output(), threading.Lock(), _make_log_flusher()
    turn = bot._witness if sys.argv[1:2] == ["--witness"] and sys.argv[2:] != ["0"] else bot.turn

    def write(value: object) -> None:
        line = json.dumps(value).encode() + b"\n"
        flush_log()
        with writing:
            results.write(line)
            results.flush()

    def handle(request: Json) -> None:
        write(result := turn(request))
        if result.get("error") == "MemoryError":  # only the end of the process frees what was leaked
            sys.exit("no memory is left: this process ends, for another to begin")

    if is_description:
        return write(bot.describe())
    if stat.S_ISSOCK(os.fstat(results.fileno()).st_mode):  # a node reads it, and an import may have left a line open
        results.write(b"\n")
    flush_log()
    row_socket.open()
    checkpoint_socket.open()
    requests = _serve_steps(bot, os.fdopen(os.dup(0), "rb"), StepThreads(write))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # a handler that reads its input finds it empty
    threading.stack_size(THREAD_STACK_BYTES)
    if (parallel := bot.manifest.get("parallel", 1)) > 1:
        return _handle_in_threads(handle, requests, parallel)
    for request in requests:
        handle(request)


def _serve_steps(bot: Bot, lines: Iterable[bytes], threads: StepThreads) -> Iterator[Json]:
    """Gives the other requests. Steps are prepared in order, because each one may rely on the replay for the one before."""
    for request in map(json.loads, lines):
        if "stop" in request:
            threads.stop(request["id"])
        elif "step" in request:
            threads.start(request["id"], bot._prepare_step(request))
        else:
            yield request


def _handle_in_threads(handle: Callable[[Json], None], requests: Iterable[Json], count: int) -> None:
    import concurrent.futures  # most bots do not need to pay for this import

    def handle_or_exit(request: Json) -> None:
        try:
            handle(request)
        except BaseException as why:  # the main thread is blocked in a read, so the process must end from here
            try:
                print(why if isinstance(why, SystemExit) else traceback.format_exc(), file=sys.stderr, flush=True)
            finally:
                os._exit(1)

    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        pool.submit(int).result()  # without any thread, the process fails here
        for request in requests:
            with contextlib.suppress(RuntimeError):  # no memory for another thread: the turn waits for one that exists
                pool.submit(handle_or_exit, request)


def _make_log_flusher() -> Callable[[], None]:
    """Python buffers incomplete lines, and the C library buffers everything that an extension prints."""
    try:
        import ctypes

        flush_c_streams = ctypes.PyDLL(None).fflush
    except (ImportError, OSError, AttributeError):
        flush_c_streams = None

    def flush() -> None:
        for stream in (sys.__stdout__, sys.__stderr__):
            if stream and not stream.closed:
                stream.flush()
        if flush_c_streams:
            flush_c_streams(None)

    return flush
