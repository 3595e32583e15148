"""Broken releases of the bank fail in a teller after its debit, and in the account that a teller calls.

Their callers keep waiting, so each transfer must be credited after the fix and a retry. The operator first forces the
retry of the teller on a release with other calls, which must fail.
"""
import random

from ..banking import Bank, bank_of
from ..environment import Environment
from ..model import Finding
from ..people import Json

FAILS_IN_TELLER, FAILS_IN_ACCOUNT = 13, 17  # amounts


def cause_letter(env: Environment, bank: Bank, sequence: int, amount: int) -> tuple[int, Json]:
    bank.deploy(sequence, is_broken=True)
    transfer = env.until("an order", lambda: bank.request_transfer(env.alice, 0, 1, amount))
    letter = env.until("a dead letter", bank.dead_letters)[0]
    if not letter["caller_waits"]:
        raise Finding("bank-caller", f"the caller of a dead letter does not wait: {letter}")
    return transfer, letter


def fix_and_retry(env: Environment, bank: Bank, sequence: int, transfer: int) -> None:
    def retry_all() -> bool:
        letters = bank.dead_letters()
        for each in letters:
            env.try_command("bot", "retry", "bank", each["letter"])
        return not letters

    bank.deploy(sequence)
    env.until("the retries succeed", retry_all)
    env.until("the retried transfer is credited", lambda: transfer in bank.audit()["credits"])


def run(env: Environment, rng: random.Random) -> None:
    bank, (sequence, other) = bank_of(env), rng.sample((1, 2), 2)
    transfer, letter = cause_letter(env, bank, sequence, FAILS_IN_TELLER)
    bank.deploy(other)
    env.command("bot", "retry", "bank", letter["letter"], "--force")
    env.until(
        "a retry that does not match",
        lambda: [each for each in bank.dead_letters() if "this version of the bot" in each["error"]],
    )
    fix_and_retry(env, bank, sequence, transfer)
    transfer, _ = cause_letter(env, bank, sequence, FAILS_IN_ACCOUNT)
    fix_and_retry(env, bank, sequence, transfer)
