"""A node loses its store, or its whole disk but for its keys, and is recovered."""
import random
import shutil

from ..environment import Environment


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1


def run(env: Environment, rng: random.Random) -> None:
    node = rng.choice(env.cluster.nodes)
    node.kill()
    if rng.random() < 0.5:
        shutil.rmtree(node.data / "files", ignore_errors=True)
    env.recover(node)
    for aside in node.data.glob("set-aside-*"):
        shutil.rmtree(aside)
