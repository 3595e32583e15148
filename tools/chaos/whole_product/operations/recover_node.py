"""Recovers a node that still has its store, one that has lost it, or two of five at once. Their files may be lost too."""
import random
import shutil
import time

from ..environment import Environment

VARIANTS = ("intact", "lost", "two_lost")


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1


def allows(env: Environment, variant: str) -> bool:
    return variant != "two_lost" or len(env.cluster.nodes) >= 5


def run(env: Environment, rng: random.Random, variant: str) -> None:
    nodes = [rng.choice((env.leader(), rng.choice(env.cluster.nodes)))]
    if variant == "two_lost":
        nodes.append(rng.choice([node for node in env.cluster.nodes if node not in nodes]))
    applied: int = env.until("the nodes answer", lambda: min(node.replica().get("applied_index", 0) for node in nodes))
    env.show_effect("entries lost with a store", applied)
    for node in nodes:
        env.kill(node)
        if variant != "intact":
            for path in node.data.glob("*.mdb"):
                path.unlink()
        if rng.random() < 0.5:
            shutil.rmtree(node.data / "files", ignore_errors=True)
    for node in rng.sample(nodes, len(nodes)):
        time.sleep(rng.choice((0, 0.1, 1)))
        env.recover(node)
