"""Files of one block or many, private or in the clear."""
import random

from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    return env.send_direct(
        "files", rng, privacy=rng.choice(("off", "required")), file=rng.randbytes(rng.choice((16, 20_000, 300_000)))
    )
