"""Files of one block or many, private or in the clear."""
import random

from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    return world.send_direct(
        "files", draw, privacy=draw.choice(("off", "required")), file=draw.randbytes(draw.choice((16, 20_000, 300_000)))
    )
