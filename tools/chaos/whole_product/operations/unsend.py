"""Authors unsend what the offline reader has not read yet, and posts in the room."""
import math
import random

from ..model import ROOM, Finding
from ..environment import World


def run(world: World, draw: random.Random) -> None:
    def may_be_unsent(channel: str, reader: str) -> list[str]:
        found = [
            each.token
            for each in world.model.all()
            if each.channel == channel
            and each.is_required(reader)
            and each.expires == math.inf
            and (reader in each.delivered) == (channel == ROOM)
            and each.place["index"]
            and each.author in world.people
        ]
        return draw.sample(found, min(3, len(found)))

    for token in may_be_unsent("direct", world.sleeper.name) + may_be_unsent(ROOM, world.bob.name):
        message = world.model.messages[token]
        message.optional.update(message.readers)
        author = world.people[message.author]
        if author.unsend(message.place):
            world.model.delete(message, "unsend")
        elif message.channel != ROOM or world.any_node().replica().get("level", 0) > 2:
            raise Finding("unsend-refused", f"{message}: {author.last_error}")
