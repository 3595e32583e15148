"""Posts in a private group of messengers, while its members change and one of them recovers from the loss of her device."""
import random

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
    """The common checks have covered the posts. Changes start again with the next operation."""
    env.state["groups"].may_change = True
