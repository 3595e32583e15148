"""Kills one node, or all, with SIGKILL. A device acknowledges afterwards what it has read before."""
import random
import time

from ..command_device import CommandDevice
from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    nodes = list(env.cluster.nodes) if rng.random() < 0.3 else [rng.choice(env.cluster.nodes)]
    device = CommandDevice(env, env.any_author(rng)) if "gateway" in env.state else None
    command = env.until("the device has the command", device.read)[0] if device else {}
    for node in nodes:
        node.kill()
    time.sleep(rng.uniform(0, 3))
    for node in nodes:
        node.start()
    if device:
        device.check_acknowledged_command_cannot_be_unsent(command)
