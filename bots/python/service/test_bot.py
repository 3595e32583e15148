"""Needs the program signet on PATH, but no running node and no network. Run it with: python3 -m unittest"""
import unittest

from bot import INITIAL_STOCK, bot
from signet_testing import World


def scenario(world: World) -> None:
    backend = world.user("backend")
    backend.requests("order/1", {"item": "tea", "count": 2}, "Place")
    backend.got(type="Order")
    backend.requests("order/2", {"item": "tea", "count": INITIAL_STOCK}, "Place")
    backend.got({"sentence": "There are not enough in stock."}, type="Refusal")
    assert world.state("stock", "tea") == INITIAL_STOCK - 2
    world.check_replay()


class Orders(unittest.TestCase):
    def test_an_order_takes_its_items_once(self) -> None:
        World(bot).explore(100, scenario)  # Each run has other crashes and another order of turns.
