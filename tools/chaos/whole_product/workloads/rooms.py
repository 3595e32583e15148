"""Posts in the shipped room bot, some with a lifetime, and the history of that room."""
import json
import random

from ..model import ROOM, TOKEN, Finding
from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    members = [each.name for each in (world.alice, world.bob, world.jane, world.joe)]
    message = world.model.begin("rooms", world.any_author(draw).name, members, channel=ROOM)
    lifetime = {"expires": draw.choice((5, 20))} if draw.random() < 0.15 else {}
    return world.send(
        message, world.bots[ROOM], json.dumps({"room": "r", "text": message.token}), type="Say", **lifetime
    )


def check_history(world: World, after: int) -> list[int]:
    world.bob.read()
    world.until(
        "the history is requested",
        lambda: world.bob.send(world.bots[ROOM], json.dumps({"room": "r", "after": str(after)}), type="History"),
    )
    world.bob.replies.clear()
    page = [
        json.loads(each)
        for each in world.ask_bot(world.bob, ROOM, '{"room":"r"}', "Joined", type="Join")
        if each.startswith("{")
    ]
    for said in page:
        message = world.model.messages[TOKEN.findall(said["text"])[0]]
        if message.is_deleted_everywhere():
            reason = min(message.deleted.values())
            raise Finding(f"outlives-{reason}/history", f"the history of the room has {message} after {reason}")
    return [int(said["number"]) for said in page]


def check(world: World) -> None:
    """Reads one page of the history in each round, from its start to its end and again."""

    def read_page() -> None:
        world.memory["rooms"] = max(check_history(world, world.memory.get("rooms", 0)), default=0)

    world.eventually(read_page)
