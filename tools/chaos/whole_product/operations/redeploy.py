"""Deploys another release of the counting bot."""
import random

from ..world import World


def run(world: World, draw: random.Random) -> None:
    world.deploy_tally()
