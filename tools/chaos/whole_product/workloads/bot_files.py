"""Files for a handler that suspends after reading them. It must resume for as long as its file exists."""
import pathlib
import random

from ..environment import Environment
from ..model import Finding

PROGRAM = pathlib.Path(__file__).resolve().parents[1] / "reader_bot.py"


def prepare(env: Environment) -> None:
    env.bots["reader"] = env.command("bot", "deploy", PROGRAM)["identity"]


def write_file(env: Environment, rng: random.Random) -> pathlib.Path:
    path = env.cluster.directory / f"page{rng.getrandbits(48)}"
    path.write_text(path.name)
    return path


def step(env: Environment, rng: random.Random) -> bool:
    return env.alice.send(env.bots["reader"], "", file=write_file(env, rng)) is not None


def check(env: Environment) -> None:
    """Retention may delete a file while its handler sleeps, and a restore may lack one. No other failure is allowed."""
    for letter in env.dead_letters("reader"):
        if "the file has gone" not in letter["error"]:
            raise Finding("reader-letter", f"the bot that reads files has a dead letter: {letter}")
        env.try_command("bot", "drop", "reader", letter["letter"])
    if not env.model.deletes_read:
        path = write_file(env, env.rng)
        env.ask_bot(env.alice, "reader", "", f"Read {path.name}", file=path)
