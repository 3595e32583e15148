"""Cuts connections between nodes for some seconds, while one of them executes turns. A node may be killed meanwhile."""
import collections.abc
import contextlib
import itertools
import random
import time
import typing

from tools.chaos import sandbox
from tools.chaos.chaos_cluster import Node

from ..environment import Environment
from ..executors import unfinished_turns

VARIANTS = (
    "isolate_leader",
    "isolate_follower",
    "split_leader_in_majority",
    "split_leader_in_minority",
    "leader_hears_nobody",
    "nobody_hears_leader",
    "follower_hears_nobody",
    "nobody_hears_follower",
    "bridge_over_leader",
    "bridge_over_follower",
    "ring",
    "shatter",
)


class Cut(typing.NamedTuple):
    pairs: list[tuple[Node, Node]]  # the first of a pair does not reach the second
    minority: list[Node] = []  # the nodes that are cut off from every majority


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1 and bool(sandbox.has_namespaces() or env.cluster.links)


def plan(variant: str, leader: Node, followers: list[Node], rng: random.Random) -> Cut:
    followers = rng.sample(followers, len(followers))
    nodes, half = [leader, *followers], len(followers) // 2
    subject = leader if "leader" in variant else followers[0]
    others = [node for node in nodes if node is not subject]

    def between(left: list[Node], right: list[Node]) -> list[tuple[Node, Node]]:
        return [*itertools.product(left, right), *itertools.product(right, left)]

    def split(minority: list[Node]) -> Cut:
        return Cut(between(minority, [node for node in nodes if node not in minority]), minority)

    match variant:
        case "isolate_leader" | "isolate_follower":
            return split([subject])
        case "split_leader_in_majority":
            return split(followers[:half])
        case "split_leader_in_minority":
            return split(nodes[:half])
        case "leader_hears_nobody" | "follower_hears_nobody":
            return Cut([(other, subject) for other in others])
        case "nobody_hears_leader" | "nobody_hears_follower":
            return Cut([(subject, other) for other in others])
        case "bridge_over_leader" | "bridge_over_follower":
            return Cut(between(others[:half], others[half:]))
        case "ring":  # Each node reaches one neighbour in a cluster of three, and both in a larger one.
            steps = [2] if len(nodes) == 3 else range(2, len(nodes) - 1)
            return Cut([(node, nodes[(at + step) % len(nodes)]) for at, node in enumerate(nodes) for step in steps])
    return Cut([(one, other) for one in nodes for other in nodes if one is not other], nodes)


@contextlib.contextmanager
def occasional_kill(env: Environment, rng: random.Random) -> collections.abc.Iterator[None]:
    """In three cases of ten, a node is down during the block."""
    victim = rng.choice(env.cluster.nodes) if rng.random() < 0.3 else None
    if victim:
        env.show_effect("processes ended by SIGKILL", env.kill(victim))
    yield
    if victim:
        victim.start()


def run(env: Environment, rng: random.Random, variant: str) -> None:
    leader = env.leader()
    cut = plan(variant, leader, [node for node in env.cluster.nodes if node is not leader], rng)
    with unfinished_turns(env, cut.pairs[0][0], rng):
        for source, target in cut.pairs:
            env.cluster.cut(source, target)
    began = time.monotonic_ns()
    with occasional_kill(env, rng):
        stopped = env.hold_fault(rng, env.cluster.stopped)
        env.show_effect("packets or pieces stopped", stopped, minority=cut.minority, began=began)
        env.cluster.heal()
