"""A broken release of the bank fails after a debit. The operator forces a retry on a release with other calls, which must fail, and then on a repaired one."""
import random

from ..banking import bank_of
from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    bank, (sequence, other) = bank_of(env), rng.sample((1, 2), 2)
    bank.deploy(sequence, is_broken=True)
    env.until("an order", lambda: bank.request_transfer(env.alice, 0, 1, 13))
    letter = env.until("a dead letter", bank.dead_letters)[0]["letter"]
    bank.deploy(other)
    env.command("bot", "retry", "bank", letter, "--force")
    env.until(
        "a retry that does not match",
        lambda: [each for each in bank.dead_letters() if "this version of the bot" in each["error"]],
    )
    bank.deploy(sequence)
    for each in bank.dead_letters():
        env.command("bot", "retry", "bank", each["letter"])
    env.until("the retries succeed", lambda: not bank.dead_letters())
