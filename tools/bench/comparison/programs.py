"""Finds the programs that a section needs besides `signet`."""
import functools
import pathlib
import subprocess
import sys

from tests.system.support.commands import binary

from . import SOURCE

PEERS = SOURCE / "build-peers"


def install_peer(name: str) -> None:
    if subprocess.run([SOURCE / "tools/bench/peers", name]).returncode != 0:
        sys.exit(f"compare: cannot install {name}; fix the error above, or name only the other sections")


def install_client_packages() -> None:
    subprocess.run([SOURCE / "clients/javascript/tests/run", "packages"], stdout=sys.stderr, check=True)


@functools.cache
def compiled(source: str, *libraries: str) -> pathlib.Path:
    """Compiles a program of tools/bench. It needs no build directory, so any `signet` can be measured with it."""
    PEERS.mkdir(exist_ok=True)
    program = PEERS / source.removesuffix(".cpp").removesuffix("/main")
    flags = ["-std=c++23", "-O2", "-Wall", "-Wextra", "-Werror", f"-I{SOURCE}"]
    if subprocess.run(["c++", *flags, str(SOURCE / "tools/bench" / source), *libraries, "-o", str(program)]).returncode:
        sys.exit(f"cannot compile tools/bench/{source}; `tools/setup bench` installs what it needs")
    return program


def in_build(path: str) -> pathlib.Path:
    """Returns a path in the build directory of the program that is measured."""
    return pathlib.Path(binary()).resolve().parent / path
