"""A bot that counts in each conversation."""
import random

from ..counting import check_total, count_one
from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    return count_one(world, "bots", world.any_author(draw), None)


def check(world: World) -> None:
    check_total(world, world.draw.choice((world.alice, world.jane)), None)
