"""Fills the disk of one node, or of all, for some seconds."""
import random
import time

import faults
import sandbox

from ..environment import World


def is_possible(world: World) -> bool:
    return sandbox.has_namespaces()


def run(world: World, draw: random.Random) -> None:
    nodes = list(world.cluster.nodes) if draw.random() < 0.3 else [draw.choice(world.cluster.nodes)]
    world.may_exit = True
    for node in nodes:
        faults.fill_disk(node, draw.choice((0, 8 << 20, 24 << 20)))
    time.sleep(draw.uniform(1, 4))
    for node in nodes:
        (node.disk / "filler").unlink()
