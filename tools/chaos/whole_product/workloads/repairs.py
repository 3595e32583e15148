"""An operator sets and calls an actor, to which a person also writes.

Every turn and every edit adds one to the state. So the state equals the turn number unless an update is lost or repeated,
whatever a restore rolls back.
"""
import json
import random

from ..environment import Environment
from ..model import Finding
from ..named_clients import LEVEL_OF_NAMED_CLIENTS

PROGRAM = """import signet_bot

bot = signet_bot.Bot("repaired")
bot.on("text")(lambda c: c.tell("count", "1", "", personal=False))

@bot.actor_kind("count").on("text")
def count(c):
    c.state = (c.state or 0) + 1

bot.run()
"""
ACTOR = {"bot": "repaired", "actor": "count/1"}


def prepare(env: Environment) -> None:
    program = env.cluster.directory / "repaired.py"
    program.write_text(PROGRAM)
    env.bots["repaired"] = env.command("bot", "deploy", program)["identity"]


def step(env: Environment, rng: random.Random) -> bool:
    is_sent = env.alice.send(env.bots["repaired"], "count") is not None
    node = env.any_node()
    if node.replica().get("level", 0) < LEVEL_OF_NAMED_CLIENTS:
        return is_sent
    if rng.random() < 0.3:
        node.ask("/actors", {"do": "call", **ACTOR, "type": "text"})
    if shown := node.ask("/invocations", {"do": "state", **ACTOR}):
        state = str(int(shown["state"] or 0) + 1)
        edit = env.any_node().ask("/actors", {"do": "set", **ACTOR, "state": state, "if_turn": shown["turn"]})
        env.counts["edits of an actor"] += edit is not None
    return is_sent


def check(env: Environment) -> None:
    if env.newer:
        return
    for line in env.ask_admin("/actors", "export", bot="repaired", kind="count")["text"].splitlines():
        if (actor := json.loads(line))["state"] != actor["turn"]:
            raise Finding("edit-differs", f"an actor has the state {actor['state']} after {actor['turn']} turns")
