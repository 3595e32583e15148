"""The process of a bot: it reads requests from standard input and writes results to standard output."""
from __future__ import annotations

import contextlib
import contextvars
import itertools
import re
import sys
import threading
from typing import Callable, Iterator

from .checkpoint_socket import checkpoint_socket
from .lines import ResultWriter, claim_input, claim_output
from .protocol import Json
from .row_socket import row_socket
from .runner import Runner
from .step_server import StepServer
from .threads import run_or_exit
from .witness import witness

# The stack of a thread counts fully towards the memory limit, and the default is 8 MiB.
THREAD_STACK_BYTES = 2 * 1024 * 1024


def prepare_script(source: bytes) -> None:
    """A packaged script calls this before its own code, so that nothing that its imports print can precede a result on its line.

    A script that does not run a Bot may write the protocol itself, and keeps its standard output.
    """
    names = re.findall(rb"(\w+) *= *(?:signet_bot\.)?Bot\(", source) if b"signet_bot" in source else []
    if any(name + b".run()" in source for name in names):
        claim_output()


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
    requests = claim_input(writer)
    threading.stack_size(THREAD_STACK_BYTES)
    parallel = manifest.get("parallel", 1)
    with _in_threads(handle, parallel) if parallel > 1 else contextlib.nullcontext(handle) as start_turn:
        for request in requests:
            if "step" in request or "stop" in request:  # the node uses this process for steps
                return StepServer(runner, itertools.chain([request], requests), start_turn, writer).serve()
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
