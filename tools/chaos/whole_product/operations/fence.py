"""A node gets an old copy of its store, a diverged state or a twin. It must fence itself, and is then recovered."""
import os
import random
import shutil
import subprocess
import time
import types

from tests.system.support.processes import poll
from tools.chaos import sandbox
from tools.chaos.chaos_cluster import CODES, Node

from ..environment import Environment
from ..model import Finding
from .recover_node import is_possible

__all__ = ["VARIANTS", "allows", "is_possible", "run"]

FENCE_WITHIN_S = 15


def allows(env: Environment, variant: str) -> bool:
    return {"diverged": "SIGNET_SPOIL" in os.environ, "twin": sandbox.has_namespaces()}.get(variant, True)


def start_until_fenced(env: Environment, node: Node) -> None:
    env.cluster.note_new_store(node)
    node.start()
    if not poll(lambda: not node.running(), FENCE_WITHIN_S):
        raise Finding("not-fenced", f"node {node.name} is still running after {FENCE_WITHIN_S} s")


def roll_back(env: Environment, rng: random.Random) -> None:
    node = rng.choice(env.cluster.nodes)
    env.kill(node)
    node.copy_store(node.directory / "copy")
    copied = max(entry["index"] for entry in node.log() if entry["applied"])
    node.start()
    time.sleep(rng.uniform(1, 3))
    env.until("the node is ahead of its copy", lambda: node.replica().get("applied_index", 0) > copied + 5)
    env.show_effect("applied entries that the copy lacks", node.replica()["applied_index"] - copied)
    env.kill(node)
    shutil.rmtree(node.data)
    shutil.move(node.directory / "copy", node.data)
    start_until_fenced(env, node)


def diverge(env: Environment, rng: random.Random) -> None:
    """One bit of a follower's state hash changes, with a valid checksum, so that only its peers can notice."""
    leader = env.leader()
    node = rng.choice([node for node in env.cluster.nodes if node is not leader])
    env.kill(node)
    applied = int(subprocess.check_output([os.environ["SIGNET_SPOIL"], node.data]))
    env.show_effect("entries under the changed state", applied)
    start_until_fenced(env, node)


def run_twin(env: Environment, rng: random.Random) -> None:
    """A copy of a node runs on another host. One of the two fences itself, or else the copy must refuse writes."""
    node = rng.choice(env.cluster.nodes)
    node.stop()
    twin = node.twin(30 + env.round % 200)
    node.start()
    time.sleep(rng.choice((0, rng.uniform(0.5, 2))))
    twin.start()
    if not poll(lambda: not (twin.running() and node.running()), 3):
        caller = types.SimpleNamespace(name=twin.directory.name, address=twin.address, node_key=twin.node_key)
        env.histories().canary.must_be_refused(caller, wait=False)
    env.show_effect("bytes that the twin has logged", len(twin.words()))
    if not twin.running():
        twin.exited([CODES["fenced"]])
    twin.discard()


VARIANTS = {"rolled_back": roll_back, "diverged": diverge, "twin": run_twin}


def run(env: Environment, rng: random.Random, variant: str) -> None:
    env.expected_exits = [CODES["fenced"]]
    VARIANTS[variant](env, rng)
    env.restart_exited_nodes()
