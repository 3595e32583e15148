"""Fills the disk of one node, or of all, for some seconds: completely, to below the reserve, or too much for files."""
import random
import time

from tools.chaos.chaos_cluster import CODES

from .. import disks
from ..environment import Environment
from ..setup import RESERVE_BYTES


def is_possible(env: Environment) -> bool:
    return bool(env.cluster.disk_mib)


def run(env: Environment, rng: random.Random) -> None:
    nodes = list(env.cluster.nodes) if rng.random() < 0.3 else [rng.choice(env.cluster.nodes)]
    sizes = (0, 8 << 20) if env.recorded else (0, 8 << 20, 24 << 20)  # the recorded load has no files
    free = {node: rng.choice(sizes) for node in nodes}
    env.expected_exits = [CODES["io"]]
    filled = sum(disks.fill(node, leave) <= leave + (1 << 20) for node, leave in free.items())
    env.show_effect("disks filled", filled, len(nodes))
    time.sleep(rng.uniform(1, 4))
    if low := [node for node, leave in free.items() if leave < RESERVE_BYTES]:
        env.until(
            "a node reports its full disk or exits",
            lambda: any(not node.running() or node.replica().get("disk_low") for node in low),
        )
    for node in nodes:
        disks.unfill(node)
