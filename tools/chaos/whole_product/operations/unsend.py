"""Authors unsend what the offline reader and an absent device have not read yet, and posts in the room."""
import math
import random

from ..command_device import CommandDevice
from ..environment import Environment
from ..model import ROOM, Finding


def run(env: Environment, rng: random.Random) -> None:
    def may_be_unsent(channel: str, reader: str) -> list[str]:
        found = [
            each.token
            for each in env.model.all()
            if each.channel == channel
            and each.is_required(reader)
            and each.expires == math.inf
            and (reader in each.delivered) == (channel == ROOM)
            and each.author in env.people
            and each.location["index"]
        ]
        return rng.sample(found, min(3, len(found)))

    for token in may_be_unsent("direct", env.offline_reader.name) + may_be_unsent(ROOM, env.bob.name):
        message = env.model.messages[token]
        message.optional.update(message.readers)
        author = env.people[message.author]
        if author.unsend(message.location):
            env.model.delete(message, "unsend")
        else:
            raise Finding("unsend-refused", f"{message}: {author.last_error}")
    if "gateway" in env.state:
        CommandDevice(env, env.any_author(rng)).check_unsent_command_is_withheld()
