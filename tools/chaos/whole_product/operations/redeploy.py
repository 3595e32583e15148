"""Deploys another release of the counting bot and of the shop, and releases of the bank that make other calls. It may roll the bank back."""
import json
import random

from ..banking import bank_of
from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    env.deploy_tally()
    if "shop" in env.state:
        env.state["shop"].deploy()
    bank = bank_of(env)
    for sequence in rng.sample((1, 2), 2):
        for _ in range(3):
            bank.request_transfer(env.alice, rng.randrange(4), rng.randrange(4), 50)
        bank.deploy(sequence)
    if rng.random() < 0.5:
        releases = json.loads(env.until("the releases", lambda: env.try_command("bot", "releases", "bank").stdout))
        env.command("bot", "rollback", "bank", "--release", releases[-2]["release"])
