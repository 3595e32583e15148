"""Deploys another release of the counting bot and of the shop, and releases of the bank that make other calls. It may roll the bank back.

A release of the counting bot that does not load comes first, and must be refused.
"""
import json
import random

from ..banking import bank_of
from ..environment import Environment
from ..model import Finding

EXITS_AT_START = 'import sys\nif "--describe" not in sys.argv:\n    sys.exit(7)\n'


def deploy_failing_release(env: Environment) -> None:
    program = env.write_tally(EXITS_AT_START)

    def reports_failure() -> bool:
        done = env.try_command("bot", "deploy", program)
        if done.returncode == 0 and json.loads(done.stdout)["checked"]:
            raise Finding("false-success", "a release that exits at its start is reported as working")
        return done.returncode == 1 and "exit code 7" in done.stdout

    env.until("a deploy reports that the release exits at its start", reports_failure)


def run(env: Environment, rng: random.Random) -> None:
    deploy_failing_release(env)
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
