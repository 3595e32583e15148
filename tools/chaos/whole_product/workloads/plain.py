"""Texts in the clear."""
import random

from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    return env.send_direct("plain", rng, privacy="off")
