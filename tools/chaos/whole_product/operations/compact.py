"""Compacts the store of a running or a stopped node. A running node may be killed right afterwards."""
import random

from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    node, is_stopped = rng.choice(env.cluster.nodes), rng.random() < 0.3
    if is_stopped:
        node.stop()
    inode = (node.data / "data.mdb").stat().st_ino
    env.command("compact", node=node)
    env.show_effect("files replaced", (node.data / "data.mdb").stat().st_ino != inode)
    if not is_stopped and rng.random() < 0.5:
        env.kill(node)
    if not node.running():
        node.start()
