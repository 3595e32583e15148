"""Cuts one node off from the others for some seconds, while it executes turns."""
import random
import time

from tools.chaos import faults
from tools.chaos import sandbox

from ..model import Finding
from ..environment import Environment
from ..executors import unfinished_turns


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1 and sandbox.has_namespaces()


def run(env: Environment, rng: random.Random) -> None:
    alone = rng.choice(env.cluster.nodes)
    with unfinished_turns(env, alone, rng):
        for source, target in faults.both_ways([alone], [node for node in env.cluster.nodes if node is not alone]):
            env.cluster.cut(source, target)
    time.sleep(rng.uniform(1, 4))
    if env.cluster.heal() == 0:
        raise Finding("fault-without-effect", "the partition has dropped no packet")
