"""A broken release of the bank fails after a debit. The operator retries on a release with other calls, which must fail, and then on a repaired one."""
import random

from ..banking import bank_of
from ..environment import World


def run(world: World, draw: random.Random) -> None:
    bank, (sequence, other) = bank_of(world), draw.sample((1, 2), 2)
    bank.deploy(sequence, is_broken=True)
    world.until("an order", lambda: bank.order(world.alice, 0, 1, 13))
    letter = world.until("a dead letter", bank.letters)[0]["letter"]
    bank.deploy(other)
    world.command("bot", "retry", "bank", letter)
    world.until(
        "a retry that does not match",
        lambda: [each for each in bank.letters() if "does not go on with a call" in each["error"]],
    )
    bank.deploy(sequence)
    for each in bank.letters():
        world.command("bot", "retry", "bank", each["letter"])
    world.until("the retries succeed", lambda: not bank.letters())
