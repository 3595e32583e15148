"""Many messages go to an offline reader, whose node is lost halfway. The reader must get all of them at another node."""
import random

from tests.system.client.signet_client import envelope

from .. import membership
from ..environment import Environment
from .replace_node import is_possible

__all__ = ["is_possible", "run"]

BATCH = 250


def run(env: Environment, rng: random.Random) -> None:
    recorded, total, lost = env.histories(), env.setup.offline_messages, env.cluster.nodes[-1]
    load, reader = recorded.load, envelope.Identity(devices=2)
    load.introduce(reader, -1)
    author = recorded.canary.to(reader.permalink.hex())

    def send_until(count: int) -> None:
        while author.count < count:
            size = min(BATCH, count - author.count)
            env.until("a batch is acknowledged", lambda: recorded.canary.send(author, "any", 10, size))

    send_until(total // 2)
    env.cluster.forget(lost)
    load.move_to(env.cluster.client_nodes())
    send_until(total)
    load.start("reader", f"offline-reader-{env.round}", reader, 0)
    env.until("the reader has its inbox", lambda: load.position(reader) >= total, 60 + total / 100)
    env.show_effect("messages that waited for the reader", total)
    membership.replace_dead_node(env, lost.name)
