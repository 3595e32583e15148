"""The SDKs of the section `interfaces`. In each, a bot replies to a message with its text."""
import pathlib
import shutil
import subprocess

from . import SOURCE
from .client_interfaces import Interface, expect
from .programs import in_build
from .servers import Signet

MIRRORS = pathlib.Path(__file__).with_name("mirrors")


def pack_typescript(directory: pathlib.Path) -> pathlib.Path:
    tool = SOURCE / "bots/typescript/tests/run"
    subprocess.run([tool, "build"], check=True)
    subprocess.run([tool, "pack", "unused", directory], check=True)
    shutil.copy(MIRRORS / "mirror.mjs", directory / "main.js")
    return directory


def deploy(node: Signet, title: str, name: str, program: pathlib.Path) -> Interface:
    def exchange(count: int, size: int) -> None:
        body, place = "x" * size, ("--node", node.url, "--as", "ann")
        node.signet("send", *place, "--to", name, "--lines", input=f"{body}\n" * count)
        expect(count, node.signet("inbox", *place, "--json", "--wait", 30, "--limit", count).stdout.count(body))

    node.signet("bot", "deploy", program, "--data", node.data)
    return Interface(title, exchange)


def deploy_all(node: Signet) -> list[Interface]:
    return [
        deploy(node, "C++ bot", "mirror_cpp", in_build("tools/bench/bench_mirror")),
        deploy(node, "Python bot", "mirror_python", MIRRORS / "mirror.py"),
        deploy(node, "TypeScript bot", "mirror_typescript", pack_typescript(node.directory / "mirror")),
    ]
