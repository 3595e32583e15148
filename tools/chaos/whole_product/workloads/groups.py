"""Posts in a private group of messengers, while its members change and one of them recovers from the loss of her device."""
import random

from .. import recovery_keys, restored_device
from ..environment import Environment
from ..private_group import PrivateGroup


def prepare(env: Environment) -> None:
    env.state["groups"] = PrivateGroup(env)


def step(env: Environment, rng: random.Random) -> bool:
    group: PrivateGroup = env.state["groups"]
    return group.step(rng)


def resume(env: Environment) -> None:
    env.state["groups"].resume()


def check(env: Environment) -> None:
    """The common checks have covered the delivery of posts. Changes start again with the next operation."""
    group: PrivateGroup = env.state["groups"]
    env.eventually(group.check_unsent, 70)
    recovery_keys.after_operation(env)
    restored_device.after_operation(env)
    group.may_change = True
