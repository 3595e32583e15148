"""Adds a node and removes the oldest one. Sometimes the new node has room for the log but not for files at first."""
import random
import shutil

import faults
import sandbox

from ..model import Finding
from ..environment import World


def is_possible(world: World) -> bool:
    return len(world.cluster.nodes) > 1 and world.cluster.made < 20


def run(world: World, draw: random.Random) -> None:
    old, *staying = world.cluster.nodes
    new = world.cluster.add_node(founder=False)
    (new.data / "keys").mkdir(mode=0o700, parents=True)
    new.data.chmod(0o700)
    shutil.copy(old.data / "keys/cluster.seed", new.data / "keys")
    is_short = sandbox.has_namespaces() and draw.random() < 0.5
    world.cluster.join(new)
    if is_short:
        faults.fill_disk(new, 34 << 20)
    world.command("cluster", "add", new.name, node=staying[0])
    if is_short:
        # Without the old node, one more copy is all that a file may depend on.
        files = sorted(path.name for path in staying[0].data.glob("files/*") if not path.suffix)
        faults.fill_disk(staying[0], 30 << 20)
        for name in files:
            (staying[0].data / "files" / name).unlink(missing_ok=True)
        if world.try_command("cluster", "remove", old.name, "--wait", 4, node=staying[1]).returncode == 0:
            for name in files:
                if sum((node.data / "files" / name).exists() for node in (new, *staying)) == 1 and is_still_named(
                    world, name
                ):
                    raise Finding(
                        "remove-endangers-files",
                        f"node {old.name} was removed while only one other voter has file {name}",
                    )
        for node in new, staying[0]:
            (node.disk / "filler").unlink()
    world.command("cluster", "remove", old.name, node=staying[1])
    world.cluster.forget(old)


def is_still_named(world: World, file_id: str) -> bool:
    return any(each.file_id == file_id and any(map(each.is_required, each.readers)) for each in world.model.all())
