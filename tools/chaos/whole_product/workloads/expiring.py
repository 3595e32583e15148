"""Texts and files with a lifetime."""
import random
import typing

from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    file: dict[str, typing.Any] = {"file": rng.randbytes(50_000)} if rng.random() < 0.3 else {}
    return env.send_direct("expiring", rng, privacy="off", expires=rng.choice((2, 5, 20)), **file)
