"""The network loses packets, or the interface of one node flaps or is slow."""
import random
import re
import time

from tools.chaos import sandbox

from ..environment import Environment
from .partition import occasional_kill


def is_possible(env: Environment) -> bool:
    return len(env.cluster.nodes) > 1 and sandbox.has_namespaces()


def lose_packets(env: Environment, rng: random.Random) -> None:
    percent = rng.randint(1, 30)
    for target in env.cluster.nodes:
        for source in env.cluster.nodes:
            if source is not target:
                target.host.drop_from(source.host.address, "numgen", "random", "mod", "100", "<", percent)
    with occasional_kill(env, rng):
        time.sleep(1.5)
        env.show_effect("packets dropped", env.hold_fault(rng, env.cluster.stopped))
        env.cluster.heal()


def flap(env: Environment, rng: random.Random) -> None:
    host, downs = rng.choice(env.cluster.nodes).host, 0
    for _ in range(rng.randint(2, 6)):
        host.run("ip", "link", "set", "eth0", "down")
        downs += "state DOWN" in host.run("ip", "link", "show", "eth0")
        time.sleep(rng.uniform(0.05, 0.5))
        host.run("ip", "link", "set", "eth0", "up")
        time.sleep(rng.uniform(0.05, 0.5))
    env.show_effect("times that the interface was down", downs)


def slow_down(env: Environment, rng: random.Random) -> None:
    """Limits everything that a node sends, while a long message goes through it."""
    node, canary = rng.choice(env.cluster.nodes), env.histories().canary

    def delayed_packets() -> int:
        return int(re.findall(r"overlimits (\d+)", node.host.run("tc", "-s", "qdisc", "show", "dev", "eth0"))[0])

    canary.write(node)
    node.host.run(*"tc qdisc add dev eth0 root tbf rate 256kbit burst 4kb latency 500ms".split())
    canary.fire(node, 40_000)
    time.sleep(1.5)
    env.show_effect("packets that had to wait", env.hold_fault(rng, delayed_packets))
    node.host.run("tc", "qdisc", "del", "dev", "eth0", "root")


VARIANTS = {"loss": lose_packets, "flap": flap, "slow": slow_down}


def run(env: Environment, rng: random.Random, variant: str) -> None:
    VARIANTS[variant](env, rng)
