"""Cuts one node off from the others for some seconds."""
import random
import time

import faults
import sandbox

from ..model import Finding
from ..environment import World


def is_possible(world: World) -> bool:
    return len(world.cluster.nodes) > 1 and sandbox.has_namespaces()


def run(world: World, draw: random.Random) -> None:
    alone = draw.choice(world.cluster.nodes)
    for source, target in faults.both_ways([alone], [node for node in world.cluster.nodes if node is not alone]):
        world.cluster.cut(source, target)
    time.sleep(draw.uniform(1, 4))
    if world.cluster.heal() == 0:
        raise Finding("fault-without-effect", "the partition has dropped no packet")
