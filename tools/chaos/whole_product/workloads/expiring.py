"""Texts and files with a lifetime."""
import random

from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    file = {"file": draw.randbytes(50_000)} if draw.random() < 0.3 else {}
    return world.send_direct("expiring", draw, privacy="off", expires=draw.choice((2, 5, 20)), **file)
