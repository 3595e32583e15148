"""Adds a node and removes the oldest one. Sometimes the new node has space for the log but not for files at first."""
import random
import shutil

from tools.chaos import faults
from tools.chaos import sandbox

from ..model import Finding
from ..environment import Environment


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1 and env.cluster.made < 20


def run(env: Environment, rng: random.Random) -> None:
    old, *staying = env.cluster.nodes
    new = env.cluster.add_node(founder=False)
    (new.data / "keys").mkdir(mode=0o700, parents=True)
    new.data.chmod(0o700)
    shutil.copy(old.data / "keys/cluster.seed", new.data / "keys")
    # The log must fit into the 18 MiB that such a node has above its reserve.
    log_fits = (staying[0].data / "data.mdb").stat().st_size < 14 << 20
    is_low_on_space = sandbox.has_namespaces() and rng.random() < 0.5 and log_fits
    env.cluster.join(new)
    if is_low_on_space:
        faults.fill_disk(new, 34 << 20)
    env.command("cluster", "add", new.name, node=staying[0])
    if is_low_on_space:
        is_in_bucket = env.uses_bucket and env.bucket_status(staying[0]).get("mode") == "bucket"
        # Without the old node, one more copy is all that a file may depend on.
        files = sorted(path.name for path in staying[0].data.glob("files/*") if not path.suffix)
        faults.fill_disk(staying[0], 30 << 20)
        for name in files:
            (staying[0].data / "files" / name).unlink(missing_ok=True)
        if env.try_command("cluster", "remove", old.name, "--wait", 4, node=staying[1]).returncode == 0:
            for name in [] if is_in_bucket else files:
                if sum((node.data / "files" / name).exists() for node in (new, *staying)) == 1 and is_still_referenced(
                    env, name
                ):
                    raise Finding(
                        "remove-endangers-files",
                        f"node {old.name} was removed while only one other voter has file {name}",
                    )
        for node in new, staying[0]:
            (node.disk / "filler").unlink()
    env.command("cluster", "remove", old.name, node=staying[1])
    knows_of_removal = old.replica().get("role") == "removed"
    if knows_of_removal and env.try_command("retention", "erasures", node=old).returncode == 0:
        raise Finding("stale-erasure-list", f"node {old.name} exports an erasure list after its removal")
    env.cluster.forget(old)


def is_still_referenced(env: Environment, file_id: str) -> bool:
    return any(each.file_id == file_id and any(map(each.is_required, each.readers)) for each in env.model.all())
