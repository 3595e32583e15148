"""Texts that are encrypted end to end."""
import random

from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    return env.send_direct("private", rng, privacy="required")
