"""Texts in the clear."""
import random

from ..world import World


def step(world: World, draw: random.Random) -> bool:
    return world.send_direct("plain", draw, privacy="off")
