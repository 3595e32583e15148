"""Needs the program signet on PATH, but no running node and no network. Run it with: python3 -m unittest"""
import unittest

from bot import DAY_MS, bot
from signet_testing import World


def scenario(world: World) -> None:
    alice, bob = world.user("alice"), world.user("bob")
    alice.sends("hi")
    alice.got("Hello! This is greeting 1.")
    alice.sends("hi again")
    bob.sends("good morning")
    alice.got("Hello! This is greeting 2.")
    bob.got("Hello! This is greeting 1.")
    world.advance(DAY_MS)
    alice.got("How are you today?")
    alice.got_nothing()
    world.check_replay()


class Greetings(unittest.TestCase):
    def test_each_person_is_greeted_and_asked_the_next_day(self) -> None:
        World(bot).explore(100, scenario)  # Each run has other crashes and another order of turns.
