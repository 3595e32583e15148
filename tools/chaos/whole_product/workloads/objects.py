"""Versions of an object, written by one app and read by another."""
import random

from ..model import Finding
from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    message = env.model.begin("objects", env.jane.name, [env.joe.name])
    before = env.state.get("objects")
    continues = before and rng.random() < 0.9
    written = env.jane.ask(
        "write",
        to=env.joe.permalink,
        text=message.token,
        object=before.location["object"] if before and continues else None,
    )
    if env.acknowledge(message, written):
        env.state["objects"] = message
    return bool(written)


def check(env: Environment) -> None:
    newest = env.state["objects"]
    latest = env.until(
        "the object is read",
        lambda: env.joe.ask("latest", object=newest.location["object"], index=newest.location["index"]),
    )
    if newest.is_required(env.joe.name) and latest["text"] < newest.token:
        raise Finding("version-lost", f"the latest version is {latest['text']!r}, although {newest} was acknowledged")
