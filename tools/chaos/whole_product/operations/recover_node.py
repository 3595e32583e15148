"""A node loses its store, or its whole disk but for its keys, and is recovered."""
import random
import shutil

from ..environment import World


def is_possible(world: World) -> bool:
    return len(world.cluster.nodes) > 1


def run(world: World, draw: random.Random) -> None:
    node = draw.choice(world.cluster.nodes)
    node.kill()
    if draw.random() < 0.5:
        shutil.rmtree(node.data / "files", ignore_errors=True)
    world.recover(node)
    for aside in node.data.glob("set-aside-*"):
        shutil.rmtree(aside)
