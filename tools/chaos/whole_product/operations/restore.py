"""Loses every store, and restores all nodes from a backup that is some rounds old."""
import pathlib
import random
import shutil

from ..model import Finding
from ..environment import World
from . import backup, retention


def usable_backups(world: World) -> list[tuple[pathlib.Path, float, list[str]]]:
    return [each for each in world.memory.get("backup", []) if each[2] == [node.name for node in world.cluster.nodes]]


def is_possible(world: World) -> bool:
    return bool(usable_backups(world))


def run(world: World, draw: random.Random) -> None:
    file, began, _ = draw.choice(usable_backups(world))
    erasures = world.try_command("retention", "erasures")  # older releases lack this command
    listed = world.cluster.directory / "erasures.json"
    listed.write_text(erasures.stdout)
    for node in world.cluster.nodes:
        node.kill()
    world.memory["restore"] = began, erasures.returncode == 0
    world.model.restore(*world.memory["restore"])
    for node in world.cluster.nodes:
        kept = ("keys", "files") if draw.random() < 0.5 else ("keys",)
        for path in node.data.iterdir():
            if path.name not in kept:
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        done = world.try_command(
            "restore",
            file,
            "--name",
            node.name,
            *(("--erasures", listed) if erasures.returncode == 0 else ()),
            node=node
        )
        if done.returncode != 0:
            raise Finding("restore-fails", done.stderr)
    world.model.restore(*world.memory["restore"])  # clients have handled answers that were under way
    world.memory["restored_at"] = world.now()
    world.model.deletes_unread = True  # the backup may be from a time with any rule
    for node in world.cluster.nodes:
        node.start()
    world.memory["backup"] = [each for each in world.memory["backup"] if each[1] <= began]


def afterwards(world: World, draw: random.Random) -> None:
    world.model.deletes_unread = False
    retention.set_read_rule(world, world.model.deletes_read)
    world.set_rules(records="90d")
    world.welcome(world.guest)  # who may have joined after the backup
    backup.run(world, draw)
