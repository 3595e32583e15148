"""The bot processes of a node, which execute turns for the leader."""
import collections.abc
import contextlib
import os
import pathlib
import random
import signal

from tools.chaos.chaos_cluster import Node

from .environment import Environment


def descendants(pid: int) -> list[int]:
    children: list[int] = []
    for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            children += map(int, path.read_text().split())
    return children + [each for child in children for each in descendants(child)]


def send_signal(pids: list[int], number: signal.Signals) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


@contextlib.contextmanager
def unfinished_turns(env: Environment, node: Node, rng: random.Random) -> collections.abc.Iterator[None]:
    """Stops the bot processes of a node and gives the bots work. They finish it after the fault that the block begins."""
    pids = descendants(node.process.pid)
    env.counts["paused bot processes"] += len(pids)
    send_signal(pids, signal.SIGSTOP)
    try:
        for _ in range(4):
            if "shop" in env.state:
                env.state["shop"].place_order(env.jane, rng)
            if "bank" in env.state:
                env.state["bank"].request_transfer(
                    rng.choice((env.jane, env.joe)), rng.randrange(4), rng.randrange(4), 50
                )
        yield
    finally:
        send_signal(pids, signal.SIGCONT)
