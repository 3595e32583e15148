"""Takes the cluster from the older release to this one, a node at a time. The older release may take a backup, prune and compact first."""
import os
import random

from ..environment import World
from . import backup, compact, prune


def is_possible(world: World) -> bool:
    return world.newer is not None


def run(world: World, draw: random.Random) -> None:
    if draw.random() < 0.5:
        # Release c218285 reports success for a backup that lacks files. Only a complete backup of it is kept for a later restore.
        world.eventually(lambda: backup.run(world, draw))
    for earlier in prune, compact:
        if draw.random() < 0.5:
            earlier.run(world, draw)
    world.settle()
    older, level = os.environ["SIGNET_BINARY"], world.any_node().replica()["level"]
    for node in world.cluster.nodes:
        node.program = older
    os.environ["SIGNET_BINARY"] = world.newer or ""
    for node in draw.sample(world.cluster.nodes, len(world.cluster.nodes)):
        node.kill() if draw.random() < 0.5 else node.stop()
        node.program = None
        node.start()
        world.settle()
    world.until(
        "the feature level rises", lambda: all(node.replica().get("level", 0) > level for node in world.cluster.nodes)
    )
    world.newer = None
