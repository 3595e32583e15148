"""Takes the cluster from the older release to this one, a node at a time. The older release may take a backup, prune and compact first."""
import os
import random

from ..environment import Environment
from . import backup, compact, prune


def is_possible(env: Environment) -> bool:
    return env.newer is not None


def run(env: Environment, rng: random.Random) -> None:
    if rng.random() < 0.5:
        env.eventually(lambda: backup.run(env, rng))
    for earlier in prune, compact:
        if rng.random() < 0.5:
            earlier.run(env, rng)
    env.settle()
    older, level = os.environ["SIGNET_BINARY"], env.any_node().replica()["level"]
    for node in env.cluster.nodes:
        node.program = older
    os.environ["SIGNET_BINARY"] = env.newer or ""
    for node in rng.sample(env.cluster.nodes, len(env.cluster.nodes)):
        node.kill() if rng.random() < 0.5 else node.stop()
        node.program = None
        node.start()
        env.settle()
    env.until(
        "the feature level rises", lambda: all(node.replica().get("level", 0) > level for node in env.cluster.nodes)
    )
    env.newer = None
