"""Flips bits in the store of a running node, which must heal."""
import random
import signal

from tools.chaos.chaos_cluster import CODES

from .. import disks
from ..environment import TRANSFER_S, Environment
from .recover_node import is_possible

__all__ = ["is_possible", "run"]


def run(env: Environment, rng: random.Random) -> None:
    node, count = rng.choice(env.cluster.nodes), rng.choice((1, 1, 2, 5, 20, 70))
    # LMDB trusts the lengths in its pages, so a flip can also corrupt the node's memory. A service manager restarts it.
    env.expected_exits = [-signal.SIGSEGV, -signal.SIGABRT]
    if not env.recorded:  # beside the recorded load, the node must heal without any other intervention
        env.expected_exits += [CODES["io"], CODES["fenced"]]
    env.recovery_limit_s = TRANSFER_S
    repairs = node.status().get("healed")
    env.cluster.silent = {node.name}  # it may begin with an empty store at any moment
    disks.flip_bits(rng, node.data / "data.mdb", count)
    env.show_effect("bits flipped", count)
    passes = [node.status().get("looked_through", 0)]

    def is_healthy() -> bool:
        """A whole scrub has begun and ended since the flip, or since the node has started again."""
        env.restart_exited_nodes()
        status = node.status()
        passes[0] = min(passes[0], status.get("looked_through", passes[0]))
        return status.get("ready", False) and not status["damage"] and status["looked_through"] >= passes[0] + 2

    env.until(f"node {node.name} has healed", is_healthy, 150)
    if node.status().get("healed") != repairs:
        env.cluster.note_new_store(node)
    env.cluster.silent = set()
