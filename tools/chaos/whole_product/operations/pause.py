"""Stops a node with SIGSTOP while it executes turns. It delivers their results when other nodes may have run them again."""
import random
import time

from ..environment import Environment
from ..executors import unfinished_turns


def run(env: Environment, rng: random.Random) -> None:
    node = rng.choice(env.cluster.nodes)
    try:
        with unfinished_turns(env, node, rng):
            node.pause(True)
        env.until(f"node {node.name} is stopped", node.is_stopped)
        time.sleep(rng.uniform(1, 6))
    finally:
        node.pause(False)
