"""A node loses its own keys, so that it cannot read its files, and is recovered."""
import random

from ..environment import Environment
from .recover_node import is_possible

__all__ = ["is_possible", "run"]


def run(env: Environment, rng: random.Random) -> None:
    node = rng.choice(env.cluster.nodes)
    node.kill()
    for key in (node.data / "keys").iterdir():
        if key.name != "cluster.seed":  # which the operator copies from another node
            key.unlink()
    env.recover(node)
