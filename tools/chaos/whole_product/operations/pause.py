"""Stops a node with SIGSTOP while it executes turns. It delivers their results when other nodes may have run them again."""
import random
import time

from ..environment import Environment
from ..executors import unfinished_turns


def run(env: Environment, rng: random.Random) -> None:
    node = rng.choice((env.leader(), rng.choice(env.cluster.nodes)))
    seconds = rng.choice((rng.uniform(1, 6), 0.1 * 200 ** rng.random()))  # the second is between 0.1 and 20
    try:
        with unfinished_turns(env, node, rng):
            node.pause(True)
        env.until(f"node {node.name} is stopped", node.is_stopped)
        time.sleep(seconds)
        env.show_effect("processes that stayed stopped", node.is_stopped())
    finally:
        node.pause(False)
