"""What the workloads of the bot in tally.py share."""
import json
import random

from .model import Finding
from .people import Person
from .environment import Environment


def request(key: str | None, token: str) -> tuple[str, dict[str, str]]:
    return (json.dumps({"key": key, "token": token}), {"type": "Keyed"}) if key else (token, {})


def count_one(env: Environment, workload: str, author: Person, key: str | None) -> bool:
    """The reply is the message that the author must get, once."""
    message = env.model.begin(workload, author.name, [author.name], channel=key or "conversation")
    text, options = request(key, message.token)
    return env.send(message, env.bots["tally"], text, **options)


def check_total(env: Environment, person: Person, key: str | None) -> None:
    for each in env.people.values():
        if twice := [text for text in each.replies if text.startswith("twice")]:
            raise Finding("handled-twice", f"the bot reports to {each.name}: {twice}")
    query = f"total{random.getrandbits(32)}"
    text, options = request(key, query)
    total = int(
        next(each for each in env.ask_bot(person, "tally", text, query, **options) if each.startswith(query)).split()[1]
    )
    sent = [
        each
        for each in env.model.all()
        if each.channel == (key or "conversation") and (key or each.author == person.name)
    ]
    least = sum(each.author in each.delivered and not each.rolled_back for each in sent)
    if not least <= total <= len(sent):
        raise Finding(
            "counter-differs", f"the counter of {key or person.name} is {total}, not between {least} and {len(sent)}"
        )
