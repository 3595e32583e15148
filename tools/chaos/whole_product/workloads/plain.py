"""Texts in the clear."""
import random

from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    return world.send_direct("plain", draw, privacy="off")
