"""Stops one node with SIGTERM and starts it again, or every node in turn. Each must exit with 0."""
import random
import time

from ..environment import Environment

VARIANTS = ("one", "rolling")


def run(env: Environment, rng: random.Random, variant: str) -> None:
    for node in env.cluster.nodes if variant == "rolling" else [rng.choice(env.cluster.nodes)]:
        env.settle()
        env.show_effect("processes that exited with 0 after SIGTERM", node.stop() == 0)
        time.sleep(rng.uniform(0, 2))
        node.start()
