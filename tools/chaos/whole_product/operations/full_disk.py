"""Fills the disk of one node, or of all, for some seconds."""
import random
import time

from tools.chaos import faults
from tools.chaos import sandbox

from ..environment import Environment


def is_possible(env: Environment) -> bool:
    return sandbox.has_namespaces()


def run(env: Environment, rng: random.Random) -> None:
    nodes = list(env.cluster.nodes) if rng.random() < 0.3 else [rng.choice(env.cluster.nodes)]
    env.may_exit = True
    for node in nodes:
        faults.fill_disk(node, rng.choice((0, 8 << 20, 24 << 20)))
    time.sleep(rng.uniform(1, 4))
    for node in nodes:
        (node.disk / "filler").unlink()
