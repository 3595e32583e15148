"""Posts in the shipped room bot, some with a lifetime, and the history of that room."""
import json
import random

from ..model import ROOM, TOKEN, Finding
from ..environment import Environment


def step(env: Environment, rng: random.Random) -> bool:
    members = [each.name for each in (env.alice, env.bob, env.jane, env.joe)]
    message = env.model.begin("rooms", env.any_author(rng).name, members, channel=ROOM)
    lifetime = {"expires": rng.choice((5, 20))} if rng.random() < 0.15 else {}
    return env.send(message, env.bots[ROOM], json.dumps({"room": "r", "text": message.token}), type="Say", **lifetime)


def check_history(env: Environment, after: int) -> list[int]:
    env.bob.read()
    env.until(
        "the history is requested",
        lambda: env.bob.send(env.bots[ROOM], json.dumps({"room": "r", "after": str(after)}), type="History"),
    )
    env.bob.replies.clear()
    page = [
        json.loads(each)
        for each in env.ask_bot(env.bob, ROOM, '{"room":"r"}', "Joined", type="Join")
        if each.startswith("{")
    ]
    for post in page:
        message = env.model.messages[TOKEN.findall(post["text"])[0]]
        if message.is_deleted_everywhere():
            reason = min(message.deleted.values())
            raise Finding(f"outlives-{reason}/history", f"the history of the room has {message} after {reason}")
    return [int(post["number"]) for post in page]


def check(env: Environment) -> None:
    """Reads one page of the history in each round, from its start to its end and again."""

    def read_page() -> None:
        env.state["rooms"] = max(check_history(env, env.state.get("rooms", 0)), default=0)

    env.eventually(read_page)
