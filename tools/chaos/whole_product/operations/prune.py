"""Prunes old log records until every node has a newer snapshot."""
import random

from ..environment import World


def run(world: World, draw: random.Random) -> None:
    start = max(node.replica().get("applied_index", 0) for node in world.cluster.nodes)
    world.set_rules(records="2s")
    world.until(
        "the snapshot moves",
        lambda: all(node.replica().get("beginning_index", 0) > start for node in world.cluster.nodes),
    )
    if draw.random() < 0.5:
        world.set_rules(records="90d")
