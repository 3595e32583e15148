"""Compacts the store of a running or a stopped node."""
import random

from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    node, is_stopped = rng.choice(env.cluster.nodes), rng.random() < 0.3
    if is_stopped:
        node.stop()
    env.command("compact", node=node)
    if is_stopped:
        node.start()
