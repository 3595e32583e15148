"""Versions of an object, written by one app and read by another."""
import random

from ..model import Finding
from ..environment import World


def step(world: World, draw: random.Random) -> bool:
    message = world.model.begin("objects", world.jane.name, [world.joe.name])
    before = world.memory.get("objects")
    continues = before and draw.random() < 0.9
    written = world.jane.ask(
        "write",
        to=world.joe.permalink,
        text=message.token,
        object=before.place["object"] if before and continues else None,
    )
    if world.acknowledge(message, written):
        world.memory["objects"] = message
    return bool(written)


def check(world: World) -> None:
    newest = world.memory["objects"]
    latest = world.until(
        "the object is read",
        lambda: world.joe.ask("latest", object=newest.place["object"], index=newest.place["index"]),
    )
    if newest.is_required(world.joe.name) and latest["text"] < newest.token:
        raise Finding("version-lost", f"the latest version is {latest['text']!r}, although {newest} was acknowledged")
