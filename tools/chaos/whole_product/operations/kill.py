"""Kills one node, or all, with SIGKILL."""
import random
import time

from ..environment import World


def run(world: World, draw: random.Random) -> None:
    nodes = list(world.cluster.nodes) if draw.random() < 0.3 else [draw.choice(world.cluster.nodes)]
    for node in nodes:
        node.kill()
    time.sleep(draw.uniform(0, 3))
    for node in nodes:
        node.start()
