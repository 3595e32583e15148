"""Flips bits in the files of one node, which must fetch them again. A backup of that node is complete or fails."""
import contextlib
import random

from tests.system.support.commands import keys_kept_elsewhere

from .. import disks
from ..checks import verify
from ..model import Finding
from ..environment import Environment
from .recover_node import is_possible

__all__ = ["is_possible", "run"]


def run(env: Environment, rng: random.Random) -> None:
    node = env.state["damage_files"] = rng.choice(env.cluster.nodes)
    files = sorted(path for path in node.data.glob("files/*") if not path.suffix)
    for path in rng.sample(files, min(3, len(files))):
        with contextlib.suppress(FileNotFoundError):  # it has expired meanwhile
            disks.flip_bits(rng, path, rng.choice((1, 10)))
    if rng.random() < 0.5:
        file = env.cluster.directory / f"{env.now()}.backup"
        done = env.try_command("backup", file, *keys_kept_elsewhere(), node=node)
        if done.returncode == 0 and '"files_missing":0' not in done.stdout:
            raise Finding("backup-incomplete", f"a backup that lacks files exits with 0: {done.stdout}")


def afterwards(env: Environment, rng: random.Random) -> None:
    verify(env, env.state["damage_files"])
