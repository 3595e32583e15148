"""A bot on a fresh cluster. Messages are queued while it is paused, and timing starts at `resume`."""
import contextlib
import json
import pathlib
import time
from typing import Any, Callable, Iterator

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.visitors import ROLES, Client, codes, envelope

SETTINGS: dict[str, Any] = {
    "limits": {"identities_loopback": 100_000, "batches_per_second": 1_000_000},
    "storage": {"scrub_interval_s": 0},
}


class DeployedBot:
    def __init__(self, cluster: Any, name: str) -> None:
        self.cluster, self.node, self.name = cluster, cluster.leader(), name

    def command(self, *words: object) -> Any:
        return json.loads(self.cluster.signet("bot", *words, "--data", self.node.data, "--json").stdout)

    def status(self) -> Any:
        return next((each for each in self.node.status().get("bots", ()) if each["name"] == self.name), {})

    def attach(self, identity: Any, topics: Any, node: Any) -> Any:
        client = Client(node.address, identity, node_key=bytes.fromhex(node.node_key))
        client.login()
        client.subscribe(topics)
        return client

    def send(self, texts: list[str], kind: str = "text", who: Any = None) -> Any:
        """Sends as a new identity, or as `who`, which an earlier call has returned."""
        client = self.attach(
            who[0] if who else envelope.Identity(), [each for each in ROLES if "receipt" in each], self.node
        )
        lane = who[1] if who else client.lane(self.id)
        for first in range(0, len(texts), 500):
            bodies = [lane.next(text.encode(), kind=kind) for text in texts[first : first + 500]]
            assert set(codes(client.send(envelope.Batch(client.key, bodies)))) == {"accepted"}
        client.disconnect()
        return client.identity, lane

    def inbox(self, who: Any, count: int) -> list[str]:
        client = self.attach(who[0], ROLES, self.cluster.members[who[0].permalink[0] % len(self.cluster.members)])
        with contextlib.closing(client):
            return [each["content"].decode() for each in client.messages(count, 120)]

    def timed(self, turns: int, fill: Callable[[], object]) -> float:
        self.command("pause", self.name)
        self.id, turns = bytes.fromhex(self.status()["bot"]), turns + self.status()["turns"]
        fill()
        begun = time.monotonic()
        self.command("resume", self.name)
        wait_for("all turns", lambda: self.status().get("turns", 0) >= turns, 900)
        assert self.status()["failures"] == 0
        return time.monotonic() - begun

    def sizes(self) -> tuple[int, int]:
        """Bytes that are live in the store, and of the node's own memory."""
        return self.node.status()["store"]["live_bytes"], self.node.memory()


@contextlib.contextmanager
def running(program: pathlib.Path, nodes: str = "a") -> Iterator[DeployedBot]:
    with Cluster(
        nodes, {**SETTINGS, "node": {"trusted_bots": [str(program)]}} if program.suffix else SETTINGS
    ) as cluster:
        wait_for("the feature level", lambda: all(each.replica().get("level", 0) >= 2 for each in cluster.members))
        bot = DeployedBot(cluster, program.stem.removeprefix("bot_"))
        if not program.suffix:
            bot.command("deploy", program)
        wait_for("the bot", bot.status)
        yield bot
