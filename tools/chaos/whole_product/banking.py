"""What the workload and the operations of the bank in bank_bot.py share: its releases, its transfers, and the service that takes its fees."""
import collections
import itertools
import json
import pathlib
import random
import time

from .line_service import start_service
from .people import Json, Person
from .environment import Environment


class Bank:
    def __init__(self, env: Environment) -> None:
        self.env = env
        self.ids = itertools.count(1)
        self.keys: dict[int, set[tuple[str, str]]] = collections.defaultdict(
            set
        )  # transfer -> its call paths, with their idempotency keys
        self.paid_at: dict[int, float] = {}
        self.service = start_service(env, self.take_fee)
        self.deploy(1)

    def take_fee(self, line: str) -> str:
        """The answer to the first payment of every third transfer is lost."""
        number, path, key = line.split()
        transfer = int(number)
        is_first = transfer not in self.paid_at
        self.keys[transfer].add((path, key))
        self.paid_at[transfer] = time.time()
        return "-" if is_first and transfer % 3 == 0 else "+"

    def deploy(self, sequence: int, is_broken: bool = False) -> None:
        source = pathlib.Path(__file__).with_name("bank_bot.py").read_text().replace("VERSION", str(time.time_ns()))
        program = self.env.cluster.directory / "bank.py"
        asks_for_approvals = self.env.newer is None  # in 0.4.0, the refusal of a signal ends its handler
        settings = [sequence, is_broken, asks_for_approvals, self.service.server_address]
        program.write_text(source.replace("SETTINGS", json.dumps(settings)))
        self.env.bots["bank"] = self.env.command("bot", "deploy", program, "--allow-network")["identity"]

    def request_transfer(
        self, sender: Person, source: int, target: int, amount: int, within_ms: int = 3_600_000
    ) -> int | None:
        """Returns the number of the transfer if it was acknowledged."""
        request = {"id": next(self.ids), "from": source, "to": target, "amount": amount, "within_ms": within_ms}
        is_acknowledged = sender.send(self.env.bots["bank"], json.dumps(request), type="Transfer") is not None
        return request["id"] if is_acknowledged else None

    def audit(self) -> Json:
        """What the accounts have gained, and the numbers of the transfers in their debits, credits and undos."""
        query = f"audit{random.getrandbits(32)}"
        reply = next(each for each in self.env.ask_bot(self.env.alice, "bank", query, query) if each.startswith(query))
        books: Json = json.loads(reply.split(" ", 1)[1])
        return books

    def dead_letters(self) -> list[Json]:
        """Those that a handler has caused. The others report a late answer, and are dropped."""
        dead_letters = self.env.dead_letters("bank")
        for letter in dead_letters:
            if "after the caller's deadline" in letter["error"]:
                self.env.try_command("bot", "drop", "bank", letter["letter"])
        return [each for each in dead_letters if "after the caller's deadline" not in each["error"]]


def bank_of(env: Environment) -> Bank:
    if "bank" not in env.state:
        env.state["bank"] = Bank(env)
    bank: Bank = env.state["bank"]
    return bank
