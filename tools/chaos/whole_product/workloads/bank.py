"""A bank of keyed actors. Every debit is either credited or undone, and each fee is paid under one idempotency key."""
import random

from ..banking import bank_of
from ..model import Finding
from ..environment import Environment


def prepare(env: Environment) -> None:
    bank_of(env)


def resume(env: Environment) -> None:
    if env.operation == "upgrade":  # the release from before it asks for no approvals
        bank_of(env).deploy(1)


def step(env: Environment, rng: random.Random) -> bool:
    sender, source, target = rng.choice((env.alice, env.guest)), rng.randrange(4), rng.randrange(4)
    transfer = bank_of(env).request_transfer(
        sender, source, target, rng.randrange(20, 100), rng.choice((150, 3_600_000))
    )
    return transfer is not None


def check_books(env: Environment) -> None:
    bank = bank_of(env)
    if dead_letters := bank.dead_letters():
        raise Finding("bank-letter", f"the bank has a dead letter: {dead_letters[0]}")
    restored_at = env.state.get("restored_at", 0)
    paid = {transfer for transfer, at in list(bank.paid_at.items()) if at > restored_at}
    books = bank.audit()
    if books["gained"] != 0:
        raise Finding("bank-total", f"the accounts have gained {books['gained']} in total")
    if len(set(books["debits"])) != len(books["debits"]) or not paid <= set(books["debits"]) <= set(bank.paid_at):
        raise Finding(
            "bank-debits",
            f"the fees of {sorted(paid)} were paid, and these debits are booked: {sorted(books['debits'])}",
        )
    if sorted(books["debits"]) != sorted(books["credits"] + books["undone"]):
        raise Finding("bank-sagas", f"not every debit is either credited or undone: {books}")
    env.counts["transfers credited"], env.counts["transfers undone"] = len(books["credits"]), len(books["undone"])


def check(env: Environment) -> None:
    bank = bank_of(env)
    env.eventually(lambda: check_books(env), 60)
    for transfer, keys in list(bank.keys.items()):
        # A restore may repeat a transfer on a release with another call path.
        paths = [path for path, _ in keys]
        if len(keys) > 1 and ("restored_at" not in env.state or len(set(paths)) < len(paths)):
            raise Finding("bank-keys", f"the fee of transfer {transfer} was paid under several keys: {keys}")
    owners = [key for keys in list(bank.keys.values()) for _, key in keys]
    if len(set(owners)) < len(owners):
        raise Finding("bank-keys", "two fees were paid under one key")
