"""Kills one node, or all, with SIGKILL."""
import random
import time

from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    nodes = list(env.cluster.nodes) if rng.random() < 0.3 else [rng.choice(env.cluster.nodes)]
    for node in nodes:
        node.kill()
    time.sleep(rng.uniform(0, 3))
    for node in nodes:
        node.start()
