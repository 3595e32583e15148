"""Kills ten times with SIGKILL while the gateway is under load: mostly the gateway, sometimes a node, or both at once."""
import random
import signal
import time

from ..environment import Environment
from ..gateway import Gateway
from ..model import Finding

KILLS = 10
# These steps are too short for a kill at a random time to hit them often. A release build ignores failpoints.
FAILPOINTS = ("gateway_signed", "gateway_accepted", "gateway_recorded")


def is_possible(env: Environment) -> bool:
    return "gateway" in env.state


def apply_load(gateway: Gateway, rng: random.Random) -> None:
    for _ in range(rng.randint(3, 25)):
        gateway.submit(rng)
        time.sleep(rng.uniform(0, 0.01))
    gateway.submit(rng)


def has_recovered(gateway: Gateway) -> bool:
    gateway.check_running()
    return gateway.is_drained()


def kill_gateway(env: Environment, gateway: Gateway, rng: random.Random) -> None:
    gateway.check_running()
    gateway.end_with(signal.SIGKILL, -signal.SIGKILL)
    env.counts["gateway kills"] += 1
    # Without a running node, the gateway neither reaches a failpoint nor drains.
    if rng.random() < 0.3 and any(node.running() for node in env.cluster.nodes):
        gateway.start(f"{rng.choice(FAILPOINTS)}=kill@{rng.randint(1, 3)}")
        apply_load(gateway, rng)
        env.until("the gateway reaches a failpoint", lambda: not gateway.running() or gateway.is_drained())
        env.counts["gateway kills" if gateway.running() else "gateway kills at a failpoint"] += 1
        gateway.end_with(signal.SIGKILL, -signal.SIGKILL)
    gateway.start()


def run(env: Environment, rng: random.Random) -> None:
    gateway: Gateway = env.state["gateway"]
    will = gateway.leave_stored_will(rng)
    kills_under_load = 0
    for _ in range(KILLS):
        node, leader = None, None
        if rng.random() < 0.25:
            env.settle()
            leader = env.leader()
            node = rng.choice((leader, rng.choice(env.cluster.nodes)))
        apply_load(gateway, rng)
        kills_under_load += not gateway.is_drained()
        if node:
            node.kill()
            env.counts["leader kills" if node is leader else "follower kills"] += 1
        if not node or rng.random() < 0.3:
            kill_gateway(env, gateway, rng)
        if node:
            apply_load(gateway, rng)
            node.start()
        if rng.random() < 0.8:  # otherwise the next kill interrupts the recovery
            env.until("the gateway acknowledges its backlog", lambda: has_recovered(gateway))
    env.until("the will is delivered", lambda: will.delivered or will.optional)
    will.acknowledged = env.now()
    env.counts["wills across kills"] += 1
    if not kills_under_load:
        raise Finding("fault-without-effect", "no message was in progress at any kill")
