"""A bot that counts in each conversation."""
import random

from ..counting import check_total, count_one
from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    return count_one(env, "bots", env.any_author(rng), None)


def check(env: Environment) -> None:
    check_total(env, env.rng.choice((env.alice, env.jane)), None)
