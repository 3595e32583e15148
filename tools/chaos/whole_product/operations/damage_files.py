"""Flips bits in the files of one node, which must fetch them again. A backup of that node is complete or fails."""
import contextlib
import random

import faults

from ..checks import verify
from ..model import Finding
from ..environment import World
from .recover_node import is_possible

__all__ = ["is_possible", "run"]


def run(world: World, draw: random.Random) -> None:
    node = world.memory["damage_files"] = draw.choice(world.cluster.nodes)
    files = sorted(path for path in node.data.glob("files/*") if not path.suffix)
    for path in draw.sample(files, min(3, len(files))):
        with contextlib.suppress(FileNotFoundError):  # it has expired meanwhile
            faults.flip_bits(draw, path, draw.choice((1, 10)))
    if draw.random() < 0.5:
        done = world.try_command("backup", world.cluster.directory / f"{world.now()}.backup", node=node)
        if done.returncode == 0 and '"files_missing":0' not in done.stdout:
            raise Finding("backup-incomplete", f"a backup that lacks files exits with 0: {done.stdout}")


def afterwards(world: World, draw: random.Random) -> None:
    verify(world, world.memory["damage_files"])
