"""Flips bits in the store of a running node, which must heal."""
import random

from tools.chaos import faults

from ..environment import Environment
from .recover_node import is_possible

__all__ = ["is_possible", "run"]


def run(env: Environment, rng: random.Random) -> None:
    node = rng.choice(env.cluster.nodes)
    env.may_exit = True
    faults.flip_bits(rng, node.data / "data.mdb", rng.choice((1, 5, 40)))
    passes = [node.status().get("looked_through", 0)]

    def is_healthy() -> bool:
        """A whole scrub has begun and ended since the flip, or since the node has started again."""
        env.restart_exited_nodes()
        status = node.status()
        passes[0] = min(passes[0], status.get("looked_through", passes[0]))
        return status.get("ready", False) and not status["damage"] and status["looked_through"] >= passes[0] + 2

    env.until(f"node {node.name} has healed", is_healthy, 150)
