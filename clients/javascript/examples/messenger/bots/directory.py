"""A directory of people. Everybody registers one name, which nobody else can take, and every member can search it.

Send "Register" with a name, or without one to leave the directory. The queries of the actor book/all reply with a JSON list of
{"permalink", "name"}, except "revision", whose reply changes with every registration. "holder" refuses a name that cannot be
registered. A person's entries are erased with that person.
"""
import json
import unicodedata
from typing import Any

from signet_bot import Bot, Context

NAME_BYTES_MAX = 120
RESULTS_MAX = 50

bot = Bot("directory")
book = bot.actor_kind("book", open_to_clients=["name", "holder", "search", "revision"])


def folded(name: str) -> str:
    """Names that differ only in case, accents or spacing count as the same."""
    letters = unicodedata.normalize("NFKD", " ".join(name.split())).casefold()
    kept = "".join(each for each in letters if each.isprintable() and not unicodedata.combining(each))
    return kept.encode()[:NAME_BYTES_MAX].decode(errors="ignore")


def search_keys(name: str, who: str) -> list[str]:
    """A search can begin at any word of the name."""
    words = folded(name).split()
    return [f"w{' '.join(words[i:])} {who[:16]}" for i in range(len(words))]


def validate_name(c: Context) -> None:
    c.validate(len(c.text) <= 60, "A name has at most 60 characters.")
    c.validate(c.text.isprintable(), "A name cannot contain tabs, special spaces or invisible characters.")
    c.validate(bool(folded(c.text).strip()), "A name needs a letter, a digit or a symbol.")


@bot.on("Register")
def pass_on(c: Context) -> None:
    if c.text:
        validate_name(c)
    c.tell("book", "all", c.text.strip())


@book.on("text")
def register(c: Context) -> None:
    entries = c.table("entries")
    holder = entries.find("n" + folded(c.text))
    c.validate(not holder or holder["permalink"] == c.user, "Somebody else already has this name.")

    def keys_of(name: str) -> list[str]:
        return ["p" + c.user, "n" + folded(name), *search_keys(name, c.user)] if folded(name) else []

    earlier = entries.find("p" + c.user)
    for key in keys_of(earlier["name"] if earlier else ""):
        entries.erase(key)
    for key in keys_of(c.text):
        entries.put(key, {"permalink": c.user, "name": c.text}, about=c.user)
    c.state = (c.state or 0) + 1


def reply_with(c: Context, people: list[Any]) -> None:
    c.reply(json.dumps(list({each["permalink"]: each for each in people if each}.values())))


@book.on_query("name")
def name_of_permalink(c: Context) -> None:
    reply_with(c, [c.table("entries").find("p" + folded(c.text))])


@book.on_query("holder")
def holder_of_name(c: Context) -> None:
    validate_name(c)
    reply_with(c, [c.table("entries").find("n" + folded(c.text))])


@book.on_query("search")
def search(c: Context) -> None:
    start = "w" + folded(c.text) if folded(c.text) else "n"
    reply_with(c, [entry for _, entry in c.table("entries").range(start, start + "\U0010fffd", RESULTS_MAX)])


@book.on_query("revision")
def revision(c: Context) -> None:
    c.reply(str(c.state or 0))


if __name__ == "__main__":
    bot.run()
