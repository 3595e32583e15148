"""Finds the programs that a section needs besides `signet`."""
import pathlib
import subprocess
import sys

from tests.system.support.commands import binary

from . import SOURCE

PEERS = SOURCE / "build-peers"
NODEJS = PEERS / "node"


def install_peer(name: str) -> None:
    if subprocess.run([SOURCE / "tools/bench/peers", name]).returncode != 0:
        sys.exit(f"compare: cannot install {name}; fix the error above, or name only the other sections")


def install_client_packages() -> None:
    subprocess.run([SOURCE / "clients/javascript/tests/run", "packages"], stdout=sys.stderr, check=True)


def in_build(path: str) -> pathlib.Path:
    """Returns a path in the build directory of the program that is measured."""
    return pathlib.Path(binary()).resolve().parent / path
