"""Switches the rule for read messages on or off, or sets the rule for unread messages until it has acted."""
import random
import time

from ..checks import check_quota
from ..environment import World


def set_read_rule(world: World, is_on: bool) -> None:
    world.model.deletes_read |= is_on
    span = "1s" if is_on else "forever"
    world.set_rules(read=span, turns=span, unread="forever")
    world.model.apply_rules()
    if world.model.deletes_read and not is_on:  # it may not have acted on all that it covered
        for message in world.model.all():
            for reader in [
                name
                for name, reason in message.deleted.items()
                if reason == "retention" and name not in message.seen_gone
            ]:
                del message.deleted[reader]
    world.model.deletes_read = is_on


def run(world: World, draw: random.Random) -> None:
    if draw.random() < 0.6:
        set_read_rule(world, not world.model.deletes_read)
        return
    began, name = world.now(), world.sleeper.name
    world.model.deletes_unread = True
    for message in world.model.all():
        message.optional |= message.unread_again | {
            reader for reader in message.readers if message.channel == "room" or reader not in message.delivered
        }
        if (
            message.readers == [name]
            and name not in message.delivered
            and message.acknowledged < began
            and not message.rolled_back
        ):
            world.model.delete(message, "retention")
    world.set_rules(unread="2s")
    time.sleep(6)
    world.eventually(lambda: check_quota(world))
    world.set_rules(unread="forever")
    world.model.deletes_unread = False
