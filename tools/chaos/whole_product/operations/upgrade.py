"""Takes the cluster from the older release to this one. The older release may take a backup, prune and compact first.

Nodes are killed or stopped one at a time, with one downgrade on the way, or are all stopped together. The feature
level must rise only after the last one, and the older release must then refuse the store. The gateway is upgraded
before or after the nodes.
"""
import os
import random
import subprocess

from tools.chaos.chaos_cluster import Node

from ..environment import Environment
from ..model import Finding
from . import backup, compact, prune

VARIANTS = ("kill_each", "stop_each", "stop_all")


def is_possible(env: Environment) -> bool:
    return env.newer is not None


def use_older_release(env: Environment, rng: random.Random) -> None:
    if not env.recorded and rng.random() < 0.5:
        env.eventually(lambda: backup.run(env, rng))
    if not env.recorded and rng.random() < 0.5:
        prune.run(env, rng)
    if rng.random() < 0.5:
        compact.run(env, rng)
    env.settle()


def install(env: Environment, nodes: list[Node], program: str, kills: bool) -> None:
    for node in nodes:
        env.kill(node) if kills else node.stop()
    for node in nodes:
        node.program = program
        node.start()
    env.settle()


def levels(env: Environment) -> list[int]:
    return [node.replica().get("level", 0) for node in env.cluster.nodes]


def check_refusal(env: Environment, node: Node, older: str) -> None:
    node.stop()
    done = subprocess.run([older, "verify", node.data], env=node.environment(), capture_output=True, text=True)
    node.start()
    if done.returncode == 0 or "format" not in done.stdout + done.stderr:
        raise Finding(
            "store-not-refused", f"the older release exits with {done.returncode}: {done.stdout}{done.stderr}"
        )
    env.settle()


def run(env: Environment, rng: random.Random, variant: str) -> None:
    use_older_release(env, rng)
    older, newer, kills = os.environ["SIGNET_BINARY"], env.newer or "", variant == "kill_each"
    nodes = rng.sample(env.cluster.nodes, len(env.cluster.nodes))
    for node in nodes:
        node.program = older
    os.environ["SIGNET_BINARY"] = newer
    gateway = env.state.get("gateway")
    if gateway and rng.random() < 0.5:
        gateway.upgrade(newer, kills)
    *early, last = nodes
    if early and variant != "stop_all":
        for node, program in [(node, newer) for node in early] + [(early[0], older), (early[0], newer)]:
            install(env, [node], program, kills)
    level = max(levels(env))
    install(env, nodes if variant == "stop_all" else [last], newer, kills)
    env.until("the feature level rises", lambda: min(levels(env)) > level)
    env.show_effect("feature levels gained", max(levels(env)) - level)
    env.newer = None
    if gateway and gateway.program != newer:
        gateway.upgrade(newer, kills)
    check_refusal(env, rng.choice(nodes), older)
    for node in nodes:
        install(env, [node], newer, kills=True)
