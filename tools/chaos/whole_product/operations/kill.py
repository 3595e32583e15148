"""Kills nodes with SIGKILL. A device acknowledges afterwards what it has read before."""
import random
import time

from tools.chaos.chaos_cluster import Node

from ..command_device import CommandDevice
from ..environment import Environment

VARIANTS = ("one", "leader", "minority", "majority", "all", "storm")


def allows(env: Environment, variant: str) -> bool:
    return len(env.cluster.nodes) > 1 or variant in ("one", "storm")


def choose_victims(env: Environment, rng: random.Random, variant: str) -> list[Node]:
    if variant == "leader":
        return [env.leader()]
    count = len(env.cluster.nodes)
    sizes = {"one": 1, "minority": count // 2, "majority": count // 2 + 1, "all": count}
    return rng.sample(env.cluster.nodes, sizes[variant])


def kill_and_start(env: Environment, rng: random.Random, victims: list[Node], down_s: float) -> None:
    killed = sum(map(env.kill, victims))
    began, survivors = time.monotonic_ns(), env.cluster.running()
    minority = survivors if len(survivors) < len(victims) else []
    if env.recorded:
        for node in minority:
            env.recorded.canary.must_be_refused(node)
    time.sleep(down_s)
    env.show_effect("processes ended by SIGKILL", killed, len(victims), minority, began)
    for node in victims:
        node.start()
        if rng.random() < 0.3:
            time.sleep(rng.uniform(0, 0.5))


def run(env: Environment, rng: random.Random, variant: str) -> None:
    device = CommandDevice(env, env.any_author(rng)) if "gateway" in env.state else None
    command = env.until("the device has the command", device.read)[0] if device else {}
    if variant == "storm":
        for _ in range(5):
            kill_and_start(env, rng, [rng.choice(env.cluster.nodes)], rng.uniform(0, 0.3))
            time.sleep(rng.uniform(0.05, 0.5))
    else:
        kill_and_start(env, rng, choose_victims(env, rng, variant), rng.uniform(0, 3))
    if device:
        device.check_acknowledged_command_cannot_be_unsent(command)
