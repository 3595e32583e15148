"""Grows a cluster from one node to three or from three to five, or shrinks it from five to three."""
import random

from .. import membership
from ..environment import Environment


def is_possible(env: Environment) -> bool:
    return env.cluster.linked and membership.has_names_left(env)


def grow(env: Environment) -> None:
    first, is_alone = env.cluster.nodes[0], len(env.cluster.nodes) == 1
    added = [membership.add_node(env) for _ in range(2)]
    if is_alone:  # the new nodes are standbys
        applied = first.replica()["applied_index"]
        env.until(
            "the new nodes hold the log",
            lambda: all(node.replica().get("applied_index", 0) >= applied for node in added),
        )
        first.stop()
        first.signet("node", "grow", "--config", first.conf, "--name", first.name)
        first.start()


def shrink(env: Environment, rng: random.Random) -> None:
    for node in rng.sample(env.cluster.nodes, 2):
        env.command("cluster", "remove", node.name, node=next(each for each in env.cluster.nodes if each is not node))
        env.cluster.forget(node)


def run(env: Environment, rng: random.Random) -> None:
    before = len(env.cluster.nodes)
    shrink(env, rng) if before >= 5 else grow(env)
    env.show_effect("nodes added or removed", abs(len(env.cluster.nodes) - before), 2)
