"""Switches the rule for read messages on or off, or sets the rule for unread messages until it has acted."""
import random
import time

from ..checks import check_quota
from ..environment import Environment


def set_read_rule(env: Environment, is_on: bool) -> None:
    env.model.deletes_read |= is_on
    ttl = "1s" if is_on else "forever"
    env.set_retention(read=ttl, turns=ttl, unread="forever")
    env.model.apply_rules()
    if env.model.deletes_read and not is_on:  # it may not have acted on all that it covered
        for message in env.model.all():
            for reader in [
                name
                for name, reason in message.deleted.items()
                if reason == "retention" and name not in message.deletion_observed
            ]:
                del message.deleted[reader]
    env.model.deletes_read = is_on


def run(env: Environment, rng: random.Random) -> None:
    if rng.random() < 0.6:
        set_read_rule(env, not env.model.deletes_read)
        return
    began, name = env.now(), env.offline_reader.name
    env.model.deletes_unread = True
    for message in env.model.all():
        message.optional |= message.unread_again | {
            reader for reader in message.readers if message.channel == "room" or reader not in message.delivered
        }
        if (
            message.readers == [name]
            and name not in message.delivered
            and message.acknowledged < began
            and not message.rolled_back
        ):
            env.model.delete(message, "retention")
    env.set_retention(unread="2s")
    time.sleep(6)
    env.eventually(lambda: check_quota(env))
    env.set_retention(unread="forever")
    env.model.deletes_unread = False
