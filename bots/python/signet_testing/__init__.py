"""The test environment for Python bots: people, actors, and a clock that moves only when the test says so.

    world = signet_testing.World(bot)
    alice = world.user("alice")
    alice.sends("hello")
    alice.got("hello yourself")

An expectation that does not hold raises AssertionError. Handlers run in this process, and the node's own engine
schedules them, in a child process of the program `signet`.
"""
from .person import Person
from .world import World

__all__ = ["Person", "World"]
