"""Flips bits in the store of a running node, which must heal."""
import random

import faults

from ..environment import World
from .recover_node import is_possible

__all__ = ["is_possible", "run"]


def run(world: World, draw: random.Random) -> None:
    node = draw.choice(world.cluster.nodes)
    world.may_exit = True
    faults.flip_bits(draw, node.data / "data.mdb", draw.choice((1, 5, 40)))
    passes = [node.status().get("looked_through", 0)]

    def is_sound() -> bool:
        """A whole scrub has begun and ended since the flip, or since the node has started again."""
        world.tend_nodes()
        said = node.status()
        passes[0] = min(passes[0], said.get("looked_through", passes[0]))
        return said.get("ready", False) and not said["damage"] and said["looked_through"] >= passes[0] + 2

    world.until(f"node {node.name} has healed", is_sound, 150)
