"""The operator erases the guest, and another guest joins."""
import random

from ..environment import World


def run(world: World, draw: random.Random) -> None:
    world.model.erase_person(world.guest.name)
    world.command("member", "erase", world.guest.permalink)


def afterwards(world: World, draw: random.Random) -> None:
    world.model.erase_person(world.guest.name)
    del world.people[world.guest.name]
    world.guest = world.new_guest()
    world.welcome(world.guest)
