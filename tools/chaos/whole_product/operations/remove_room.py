"""Removes the room bot and deploys it again. Its rooms lose their members, their history and the posts that were waiting."""
import random
import time

from ..environment import Environment
from ..model import ROOM
from ..private_group import CHANNEL, PrivateGroup


def run(env: Environment, rng: random.Random) -> None:
    env.state["forwarded_posts"] = {each.token for each in env.model.all() if each.delivered}
    replace_bot(env, rng)


def replace_bot(env: Environment, rng: random.Random) -> None:
    env.command("bot", "remove", "room", "--yes")
    for message in env.model.all():
        if message.channel == CHANNEL and not message.delivered >= set(message.readers):
            message.optional.update(message.readers)
    time.sleep(rng.uniform(0, 4))
    env.deploy_room()
    time.sleep(rng.uniform(2, 5))


def check_deleted_unsend_is_repeated(env: Environment, group: PrivateGroup, rng: random.Random) -> None:
    """The unsend waits at the paused bot when that is removed, and its device posts nothing afterwards."""
    env.counts["deleted unsends"] += 1
    group.resume()
    author = group.anna
    group.set_marks(author, False)  # marks are posts too
    post = group.post_to_unsend(author)
    env.command("bot", "pause", "room")
    group.call(author, "unsend", to=group.id, text=post.token)
    replace_bot(env, rng)
    env.until("another member posts", lambda: group.post(group.phone), 90)
    env.eventually(group.check_unsent, 70)
    group.set_marks(author, True)


def afterwards(env: Environment, rng: random.Random) -> None:
    """A member brings the record of a private group back, but the members of the public room have to join again."""
    if "groups" in env.state:
        check_deleted_unsend_is_repeated(env, env.state["groups"], rng)
    for message in env.model.all():
        if message.channel == ROOM:
            message.optional |= set(message.readers) - message.delivered
    env.state.pop("rooms", None)
    for person in (env.alice, env.bob, env.jane, env.joe, env.guest):
        env.join_room(person)
