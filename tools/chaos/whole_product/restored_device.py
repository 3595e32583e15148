"""A device that is restored together with the cluster must read new messages from a sender who knew its lost key."""
import contextlib
import pathlib

from .environment import Environment
from .recovery_keys import UnmodelledMessenger


def lose_newest_key(env: Environment) -> None:
    author, reader = (UnmodelledMessenger(env, f"{name}-{env.now()}") for name in ("contact", "restored"))
    store = pathlib.Path(reader.settings["store"])
    with contextlib.closing(reader):
        reader.connect()
    backup = store.read_bytes()
    with contextlib.closing(author), contextlib.closing(reader):
        reader.connect()
        reader.call("renewKey")
        author.connect()
        author.call("send", to=reader.permalink, text="for the lost key")
    store.write_bytes(backup)
    env.state["restored device"] = author, reader


def check_new_message(env: Environment) -> None:
    env.counts["devices restored with the cluster"] += 1
    author, reader = env.state.pop("restored device")
    with contextlib.closing(author), contextlib.closing(reader):
        reader.connect()
        reader.call("send", to=reader.permalink, text="follows the announcement")
        author.connect()
        author.call("send", to=reader.permalink, text="new")
        env.eventually(lambda: reader.check_history("new"), 70)


def after_operation(env: Environment) -> None:
    if env.operation == "backup":
        lose_newest_key(env)
    elif env.operation == "restore" and "restored device" in env.state:
        check_new_message(env)
