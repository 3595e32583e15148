"""The operator erases the guest and the visitor of the private group, and others take their places.

The guest first places orders, which must compensate.
"""
import random

from ..environment import Environment


def run(env: Environment, rng: random.Random) -> None:
    if shop := env.state.get("shop"):
        for _ in range(3):
            shop.place_order(env.guest, rng)
    env.model.erase_person(env.guest.name)
    env.command("member", "erase", env.guest.permalink)
    if group := env.state.get("groups"):
        group.erase_visitor()


def afterwards(env: Environment, rng: random.Random) -> None:
    env.model.erase_person(env.guest.name)
    del env.people[env.guest.name]
    env.guest = env.new_guest()
    env.enroll(env.guest)
