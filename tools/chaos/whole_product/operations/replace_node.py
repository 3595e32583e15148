"""Replaces the oldest node, which is alive or dead. Sometimes the new node has space for the log but not for files at first."""
import random

from .. import disks, membership
from ..model import Finding
from ..environment import Environment

VARIANTS = ("alive", "dead")


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1 and membership.has_names_left(env)


def run(env: Environment, rng: random.Random, variant: str) -> None:
    old = env.cluster.nodes[0]
    applied: int = env.until(f"node {old.name} answers", lambda: old.replica().get("applied_index", 0))
    env.show_effect("entries on the replaced node", applied)
    if variant == "dead":
        env.cluster.forget(old)
        membership.replace_dead_node(env, old.name)
    else:
        replace_live_node(env, rng)


def replace_live_node(env: Environment, rng: random.Random) -> None:
    old, *staying = env.cluster.nodes
    # The log must fit into the 18 MiB that such a node has above its reserve.
    log_fits = (staying[0].data / "data.mdb").stat().st_size < 14 << 20
    is_low_on_space = env.cluster.disk_mib and not env.recorded and rng.random() < 0.5 and log_fits
    new = membership.start_new_node(env)
    if is_low_on_space:
        disks.fill(new, 34 << 20)
    env.command("cluster", "add", new.name, node=staying[0])
    if is_low_on_space:
        is_in_bucket = env.uses_bucket and env.bucket_status(staying[0]).get("mode") == "bucket"
        # Without the old node, one more copy is all that a file may depend on.
        files = sorted(path.name for path in staying[0].data.glob("files/*") if not path.suffix)
        disks.fill(staying[0], 30 << 20)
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
            disks.unfill(node)
    env.command("cluster", "remove", old.name, node=staying[1])
    knows_of_removal = old.replica().get("role") == "removed"
    if knows_of_removal and env.try_command("retention", "erasures", node=old).returncode == 0:
        raise Finding("stale-erasure-list", f"node {old.name} exports an erasure list after its removal")
    env.cluster.forget(old)


def is_still_referenced(env: Environment, file_id: str) -> bool:
    return any(each.file_id == file_id and any(map(each.is_required, each.readers)) for each in env.model.all())
