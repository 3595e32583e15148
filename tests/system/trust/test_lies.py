"""Every client that ships, against every lie of a node, at every step: each ends in delay, an error that names it, or the truth.

    test_lies.py                     # a slice of the table, another one for each seed: what CI runs
    test_lies.py --all [--seed N]    # the whole table, without a hole
    test_lies.py --client signet --step inbox --lie ok
"""
import argparse
import concurrent.futures
import json
import sys
import time

from tests.system.support.node import Node

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import ROLES, SEAL, Client
from tests.system.trust import clients
from tests.system.trust import weakened
from tests.system.trust.lies import LIES
from tests.system.trust.relay import Relays

# What nodes were once believed: always tried.
ALWAYS = {
    ("javascript", "read", "repeat"),
    ("javascript", "publish", "ok"),
    ("javascript", "challenge", "ok"),
    ("javascript", "renew", "clock"),
    ("javascript", "subscribe", "recipient"),
    ("signet", "read", "recipient"),
    ("signet", "publish", "ok"),
    ("signet", "prove", "somebody"),
}

# Many short connections from one address, which an operator would not let in.
SETTINGS = {
    f"limits.{name}": 100_000
    for name in (
        "unauthenticated_loopback",
        "verifications_loopback",
        "verifications_total",
        "failed_logins_per_address",
        "identities_per_second",
        "identities_loopback",
    )
}


class World:
    """An honest node, and people on it whom no client under test knows."""

    def __init__(self, node):
        self.node = node
        self.carol, self.dora = envelope.Identity(), envelope.Identity()
        self.stranger = envelope.SigningKey()
        for who in (self.dora, self.carol):
            client = Client(node.address, who, node_key=node.node_key)
            client.login()
        client.subscribe([*ROLES, SEAL])
        batch = envelope.Batch(client.key, [client.lane(self.dora.permalink).next(b"to Dora")])
        receipt, _ = client.send(batch)
        seal, _ = client.ask_proof(index=receipt["outcomes"][0]["index"])
        self.seal = json.dumps(seal).encode()
        self.friend = clients.Friend(node)
        client.disconnect()


def main():
    arguments = argparse.ArgumentParser(description="Clients and a node that lies.")
    arguments.add_argument("--all", action="store_true", help="the whole table")
    arguments.add_argument("--seed", type=int, default=1)
    arguments.add_argument("--part", type=int, default=8, help="without --all: one cell of so many")
    for name in ("client", "step", "lie"):
        arguments.add_argument(f"--{name}")
    chosen = arguments.parse_args()
    began = time.monotonic()
    rows = [
        (client, step)
        for client in clients.CLIENTS
        for step in client.steps
        if chosen.client in (None, client.name) and chosen.step in (None, step)
    ]
    wanted = [lie for lie in LIES if chosen.lie in (None, lie)]
    cells = [(client, step, lie) for client, step in rows for lie in wanted]
    if not (chosen.all or chosen.client or chosen.step or chosen.lie):
        cells = [
            (client, step, lie)
            for i, (client, step, lie) in enumerate(cells)
            if (i + chosen.seed) % chosen.part == 0 or (client.name, step, lie) in ALWAYS
        ]
    checks = list(weakened.CHECKS)
    if not chosen.all:
        checks = [] if len(cells) < len(ALWAYS) else [checks[chosen.seed % len(checks)]]
    with Node(settings=SETTINGS) as node, Relays(World(node)) as relays:
        results = run(relays, cells, chosen.seed)
        bad = report(rows, wanted, results)
        with concurrent.futures.ThreadPoolExecutor(len(checks) or 1) as pool:
            caught = list(pool.map(lambda check: weakened.Weakened(check).believes(relays, chosen.seed), checks))
        for check, believed in zip(checks, caught):
            print(f"without the check of {check}: {'; '.join(believed) or 'NOT CAUGHT'}")
            bad += [] if believed else [check]
    for package in (clients.SOURCE / "clients").iterdir():
        if package.name not in {client.name for client in clients.CLIENTS}:
            bad.append(f"clients/{package.name} is not held to this: give it a class in clients.py")
            print(bad[-1])
    print(f"{len(results)} lies, seed {chosen.seed}, {time.monotonic() - began:.0f} s: {len(bad)} believed")
    return 1 if bad or not results else 0


def run(relays, cells, seed):
    """(client, step, lie) → what came of it: ("truth" | "delay" | error, [what was believed])."""
    opened = {(client.name, step, lie): relays.open(step, lie, seed, client.steps[step]) for client, step, lie in cells}
    with concurrent.futures.ThreadPoolExecutor(len(clients.CLIENTS)) as pool:
        running = [
            pool.submit(client.run, relays.world, {key: cell for key, cell in opened.items() if key[0] == client.name})
            for client in clients.CLIENTS
        ]
        results = {key: result for each in running for key, result in each.result().items()}
    for key, cell in opened.items():
        if key not in results:
            results[key] = ("?", ["there is no result"])
        if not cell.told:
            results[key][1].append("the lie was not told: the client never came to this step")
        if cell.tokens_ahead():
            results[key][1].append("signed a login for a time to come")
    return results


def report(rows, wanted, results):
    width = max(12, *(len(word) for word, _ in results.values())) if results else 12
    print("client      step         " + " ".join(lie.ljust(width) for lie in wanted))
    bad = []
    for client, step in rows:
        line = [results.get((client.name, step, lie)) for lie in wanted]
        if any(line):
            print(
                f"{client.name:11} {step:12} "
                + " ".join(("" if each is None else "BELIEVED" if each[1] else each[0]).ljust(width) for each in line)
            )
    for (name, step, lie), (_, wrong) in results.items():
        if wrong:
            bad.append(f"{name}, {step}, {lie} ({LIES[lie]}): {'; '.join(wrong)}")
    print("\n".join(bad))
    return bad


if __name__ == "__main__":
    sys.exit(main())
