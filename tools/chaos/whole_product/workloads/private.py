"""Texts that are encrypted end to end."""
import random

from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    return world.send_direct("private", draw, privacy="required")
