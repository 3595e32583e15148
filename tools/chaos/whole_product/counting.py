"""What the workloads of the bot in tally.py share."""
import json
import random

from .model import Finding
from .people import Person
from .environment import World


def request(key: str | None, token: str) -> tuple[str, dict[str, str]]:
    return (json.dumps({"key": key, "token": token}), {"type": "Keyed"}) if key else (token, {})


def count_one(world: World, workload: str, author: Person, key: str | None) -> bool:
    """The reply is the message that the author must get, once."""
    message = world.model.begin(workload, author.name, [author.name], channel=key or "conversation")
    text, how = request(key, message.token)
    return world.send(message, world.bots["tally"], text, **how)


def check_total(world: World, person: Person, key: str | None) -> None:
    for each in world.people.values():
        if twice := [text for text in each.replies if text.startswith("twice")]:
            raise Finding("handled-twice", f"the bot reports to {each.name}: {twice}")
    question = f"total{random.getrandbits(32)}"
    text, how = request(key, question)
    total = int(
        next(
            each for each in world.ask_bot(person, "tally", text, question, **how) if each.startswith(question)
        ).split()[1]
    )
    sent = [
        each
        for each in world.model.all()
        if each.channel == (key or "conversation") and (key or each.author == person.name)
    ]
    least = sum(each.author in each.delivered and not each.rolled_back for each in sent)
    if not least <= total <= len(sent):
        raise Finding(
            "counter-differs", f"the counter of {key or person.name} is {total}, not between {least} and {len(sent)}"
        )
