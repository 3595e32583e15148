"""Keyed actors that count for several people, reached by calls."""
import random

from ..counting import check_total, count_one
from ..environment import World

KEYS = ("north", "south")


def step(world: World, draw: random.Random) -> bool:
    return count_one(world, "actors", world.any_author(draw), draw.choice(KEYS))


def check(world: World) -> None:
    check_total(world, world.jane, world.draw.choice(KEYS))
