"""The offline reader erases the whole inbox, unread."""
import random

from ..model import ROOM
from ..environment import World


def run(world: World, draw: random.Random) -> None:
    name, began = world.sleeper.name, world.now()
    world.settle()
    world.until("the inbox is emptied", lambda: world.sleeper.talk("erase", "--inbox").returncode == 0)
    for message in world.model.all():
        if name in message.readers and message.channel != ROOM:
            message.optional.add(name)
            if message.acknowledged < began and not message.rolled_back:
                world.model.delete(message, "emptying", [name])
