"""The offline reader erases the whole inbox, unread."""
import random

from ..model import ROOM
from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    name, began = env.offline_reader.name, env.now()
    env.settle()
    env.until("the inbox is emptied", lambda: env.offline_reader.run_as_self("erase", "--inbox").returncode == 0)
    for message in env.model.all():
        if name in message.readers and message.channel != ROOM:
            message.optional.add(name)
            if message.acknowledged < began and not message.rolled_back:
                env.model.delete(message, "emptying", [name])
