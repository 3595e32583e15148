"""The operator erases the guest, and another guest joins."""
import random

from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    env.model.erase_person(env.guest.name)
    env.command("member", "erase", env.guest.permalink)


def afterwards(env: Environment, rng: random.Random) -> None:
    env.model.erase_person(env.guest.name)
    del env.people[env.guest.name]
    env.guest = env.new_guest()
    env.enroll(env.guest)
