"""Authors unsend what the offline reader and an absent device have not read yet, and posts in the room."""
import math
import random
import time

from ..model import ROOM, Finding
from ..environment import Environment
from ..gateway import Gateway
from ..gateway_clients import HttpClient
from ..people import Json, Person

GATEWAY_DELAY_S = 10  # for how long a gateway may hand out a deleted message


def unsend_command(env: Environment, gateway: Gateway, author: Person) -> None:
    """The device's account is still connected to a node when the command is sent and unsent."""
    device = HttpClient(env, gateway.add_account(f"absent{len(env.model.messages)}"))

    def read() -> list[Json]:
        return env.until("the device reads its inbox", lambda: device.request("GET", "/v1/inbox"))["messages"]

    read()
    sent = env.until("a command is sent", lambda: author.send(device.account.permalink, "command", privacy="off"))
    env.until("the command is unsent", lambda: author.unsend(sent))
    time.sleep(GATEWAY_DELAY_S + 1)
    if any("unreadable" not in each for each in read()):
        raise Finding("deleted-returns", "the gateway has handed out a command that was unsent")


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
        elif message.channel != ROOM or env.any_node().replica().get("level", 0) > 2:
            raise Finding("unsend-refused", f"{message}: {author.last_error}")
    if "gateway" in env.state:
        unsend_command(env, env.state["gateway"], env.any_author(rng))
