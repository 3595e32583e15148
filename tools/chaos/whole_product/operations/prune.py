"""Prunes old log records until every node has a newer snapshot."""
import random

from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    start = max(node.replica().get("applied_index", 0) for node in env.cluster.nodes)
    env.set_retention(records="2s")
    env.until(
        "the snapshot moves",
        lambda: all(node.replica().get("beginning_index", 0) > start for node in env.cluster.nodes),
    )
    if rng.random() < 0.5:
        env.set_retention(records="90d")
