"""Keyed actors that count for several people, reached by calls."""
import random

from ..counting import check_total, count_one
from ..environment import Environment

KEYS = ("north", "south")


def step(env: Environment, rng: random.Random) -> bool:
    return count_one(env, "actors", env.any_author(rng), rng.choice(KEYS))


def check(env: Environment) -> None:
    check_total(env, env.jane, env.rng.choice(KEYS))
