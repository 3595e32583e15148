"""Compacts the store of a running or a stopped node."""
import random

from ..environment import World


def run(world: World, draw: random.Random) -> None:
    node, is_stopped = draw.choice(world.cluster.nodes), draw.random() < 0.3
    if is_stopped:
        node.stop()
    world.command("compact", node=node)
    if is_stopped:
        node.start()
