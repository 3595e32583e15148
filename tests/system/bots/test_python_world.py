"""signet_testing, and the actors of signet_bot in it."""
import time
import unittest
import unittest.mock

import signet_bot
from tests.system.bots.juggler import bot
from signet_testing import World


class PythonWorld(unittest.TestCase):
    def test_calls_count_once_in_any_order(self):
        def scenario(world):
            people = [world.user(name) for name in "abc"]
            for each in people:
                each.sends(f"tell a put {each.name} here")
                each.sends("call a call b add 1")
            orders.add("".join(each.got() for each in people))
            self.assertEqual((world.state("box", "b"), list(world.rows("box", "a", "notes"))), (3, ["a", "b", "c"]))

        orders = set()
        World(bot).explore(100, scenario)
        self.assertEqual(orders, {"123", "132", "213", "231", "312", "321"})

    def test_an_outage_passes_and_a_deadline_too(self):
        world = World(bot)
        service = world.services["service"] = unittest.mock.Mock(
            side_effect=OSError, return_value=signet_bot.Response(200, b"fine", {})
        )
        alice, bob = world.user("alice"), world.user("bob")
        alice.sends("call a http https://service.invalid")
        bob.sends("hurry a add 5")
        world.advance(signet_bot.HOUR_MS)
        alice.got_nothing()
        bob.got({"sentence": "There was no answer in time."}, "Refusal")
        service.side_effect = None
        world.advance(60_000)
        alice.got("200 fine")
        self.assertEqual((world.dead_letters(), world.state("box", "a")), ([], None))

    def test_it_says_what_came_instead_and_why(self):
        alice = World(bot).user("alice")
        alice.sends("call a fail bug")
        with self.assertRaisesRegex(AssertionError, "could not be done.*box/a has failed: bug"):
            alice.got("1")

    def test_stale_state_and_foreign_clocks_are_named(self):
        careless = signet_bot.Bot("careless", attempts_max=1)
        careless.actor_kind("box").on("text")(lambda c: None)
        careless.on("Clock")(lambda c: c.reply(str(int(time.time()) // 10**9)))

        @careless.on("text")
        async def late(c):
            mine = c.state = {"balance": 1000}
            await c.call("box", "a", "")
            mine["balance"] -= 300

        world = World(careless)
        world.user("alice").sends("pay")
        self.assertIn("read c.state again", world.dead_letters()[0]["error"])
        world.check_replay()
        world.user("bob").sends(None, "Clock")
        with self.assertRaisesRegex(
            AssertionError, r"asks the system clock: use c.now_ms; who asks: .*test_python_world.py:\d+"
        ):
            world.check_replay()

    def test_files_and_objects(self):
        alice = World(bot).user("alice")
        alice.sends_file("scan", b"a\xff" * 200_000)
        self.assertTrue(alice.got_file() == ("reversed scan", b"\xffa" * 200_000))
        for text in ("x", "xx"):
            alice.sends(f"append {'a' * 64} x")
            alice.got(text)

    def test_keys_sort_as_their_parts_do(self):
        rising = [("", 1), ("a", -(2**63)), ("a", -1), ("a", 0), ("a", 9), ("a", 10), ("a b", 0)]
        self.assertEqual(list(map(signet_bot.decode_key, sorted(map(signet_bot.encode_key, rising)))), rising)


if __name__ == "__main__":
    unittest.main()
