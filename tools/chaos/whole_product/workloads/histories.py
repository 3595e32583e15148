"""Authors and readers whose recorded histories check.py validates against the log.

The checker accounts for every message in the log, so this workload runs alone, and never beside an operation that
erases messages or rolls the log back.
"""
import random

from ..environment import Environment
from ..recorded_load import RecordedLoad

# These also run beside the other workloads.
SHARED_OPERATIONS = (
    "compact",
    "damage_store",
    "full_disk",
    "kill",
    "partition",
    "pause",
    "recover_node",
    "replace_node",
    "restart",
    "upgrade",
)
OWN_OPERATIONS = ("bad_links", "bad_network", "clock_jump", "fence", "offline_reader", "resize")


def prepare(env: Environment) -> None:
    env.recorded = RecordedLoad(env)
    env.settle()


def step(env: Environment, rng: random.Random) -> bool:
    """The clients run by themselves."""
    return env.histories().has_progressed()


def check(env: Environment) -> None:
    env.histories().sample_nodes(env.rng)
