"""The test environment for Python bots: people, actors, and a clock that moves only when the test says so.

    world = signet_testing.World(bot)
    alice = world.user("alice")
    alice.sends("hello")
    alice.got("hello yourself")

An expectation that does not hold raises AssertionError. The environment follows the rules of a node, which
tests/system/bots/conformance checks.
"""
from .limits import KIB
from .person import Person
from .records import NEVER, Json
from .turns import TURNS_AT_ONCE_MAX
from .world import World

__all__ = ["KIB", "NEVER", "TURNS_AT_ONCE_MAX", "Json", "Person", "World"]
