"""The Signet side of the sections `requests`, `steps` and `calls`: one node with a bot in Python."""
import pathlib
import shutil
import zipapp

from tests.system.support.processes import wait_for

from . import SOURCE
from .asking import SCRIPTS, Load, ask
from .programs import NODEJS
from .servers import Signet

CLIENT = SOURCE / "clients/javascript"
BOTS = {
    "counter": SOURCE / "bots/python/counter.py",
    "caller": pathlib.Path(__file__).with_name("caller_bot.py"),
    "stepper": pathlib.Path(__file__).with_name("steps_bot.py"),
}


def pack(name: str, directory: pathlib.Path) -> pathlib.Path:
    """Packs the bot from source, so that the section needs no program besides `signet`."""
    shutil.copytree(SOURCE / "bots/python/signet_bot", directory / "packed/signet_bot")
    shutil.copy(BOTS[name], directory / "packed/bot.py")
    zipapp.create_archive(directory / "packed", directory / name, "/usr/bin/env python3", "bot:bot.run")
    return directory / name


def deploy(node: Signet, name: str) -> str:
    """Returns the permalink of the bot."""
    node.signet("bot", "deploy", pack(name, node.directory), "--data", node.data)
    return wait_for("the bot", lambda: node.status().get("bots"))[0]["bot"]


def measure(name: str, load: Load) -> dict[str, float]:
    with Signet() as node:
        return ask([NODEJS, SCRIPTS / "ask-signet.mjs", CLIENT, node.ws, deploy(node, name)], load, node.process.pid)
