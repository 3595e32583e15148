"""Deploys another release of the counting bot, and releases of the bank that make other calls. It may roll the bank back."""
import json
import random

from ..banking import bank_of
from ..environment import World


def run(world: World, draw: random.Random) -> None:
    world.deploy_tally()
    bank = bank_of(world)
    for sequence in draw.sample((1, 2), 2):
        for _ in range(3):
            bank.order(world.alice, draw.randrange(4), draw.randrange(4), 50)
        bank.deploy(sequence)
    if draw.random() < 0.5:
        releases = json.loads(world.until("the releases", lambda: world.try_command("bot", "releases", "bank").stdout))
        world.command("bot", "rollback", "bank", "--release", releases[-2]["release"])
