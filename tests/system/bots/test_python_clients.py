"""Requests, callbacks and diagnostics in the Python test environment."""
import contextlib
import hmac
import io
import pathlib
import runpy
import unittest

from tests.system.bots.test_python_workflows import start

import signet_bot
from signet_bot.protocol import CALLBACK_TIMER
from signet_testing import World

ORDERS = runpy.run_path(pathlib.Path(signet_bot.__file__).parents[1] / "examples/web_orders.py")["bot"]
EVENT = b'{"id": "e1", "order": "7", "amount": 20}'


class Clients(unittest.TestCase):
    def test_the_example_with_crashes(self):
        def scenario(world):
            web = world.user("shop")
            for _ in range(2):
                signature = "sha256=" + hmac.new(b"s", EVENT, "sha256").hexdigest()
                web.requests("payments/bank", EVENT, "Event", {"X-Signature": signature})
                web.got("")
            web.requests("payments/bank", EVENT, "Event")
            web.got({"sentence": "The signature is wrong."}, "Refusal")
            self.assertEqual(world.state("order", "7"), 20)
            web.requests("order/7", None, "Refund")
            expired = web.got()
            world.advance(73 * signet_bot.HOUR_MS)
            web.requests("order/7", None, "Refund")
            self.assertRaisesRegex(AssertionError, "expired", web.uses_callback, expired, {})
            web.uses_callback(web.got(), {"approve": "yes"})
            self.assertEqual((world.state("order", "7"), world.dead_letters()), (0, []))
            self.assertRaisesRegex(AssertionError, "open_to_clients", web.requests, "order/7", 5, "Paid")

        world = World(ORDERS)
        world.config.update(webhook_secret="s", callback_url="/callbacks")
        world.explore(10, scenario)

    def test_a_callback_does_not_answer_the_next_invocation(self):
        world = World(runpy.run_path(pathlib.Path(__file__).parents[1] / "support/desk_bot.py")["bot"])
        world.config["callback_url"] = "/callbacks"
        web = world.user("web")
        web.requests("job/1", "callback 1000 Go")
        web.requests("job/1", "callback 1000")
        web.uses_callback(web.got(), "first")
        web.requests("job/1", None, "Go")
        web.got("")
        web.uses_callback(web.got(), "second")
        self.assertEqual(world.state("job", "1"), "second")
        self.assertIn("a callback was used", world.dead_letters()[0]["error"])

    def test_nor_an_earlier_one_that_is_retried(self):
        world = World(runpy.run_path(pathlib.Path(__file__).parents[1] / "support/desk_bot.py")["bot"])
        world.config["callback_url"] = "/callbacks"
        world.user("first").requests("job/1", 0, type="Repairable")
        world.advance(1)
        web = world.user("web")
        web.requests("job/1", "callback 1000 Go")
        url = web.got()
        web.requests("job/1", 0, type="Go")
        world.advance(1)
        world.config["repaired"] = "yes"
        world.retry(1, force=True)  # the client has had its failure
        with self.assertRaisesRegex(AssertionError, "has expired"):
            web.uses_callback(url, "other")

    def test_a_timer_that_only_begins_like_a_callback_reaches_its_handler(self):
        bot = signet_bot.Bot("subject")
        bot.on("text")(lambda c: c.remind(CALLBACK_TIMER.ljust(64, "7"), 0))
        bot.on("timer:")(lambda c: c.reply("due"))
        alice = World(bot).user("alice")
        alice.sends("")
        alice.got("due")

    def test_an_error_has_its_message_and_a_print_appears_once(self):
        async def handler(c):
            print("one\ntwo")
            c.table("rows").find(1)
            await c.sleep(0)

        with contextlib.redirect_stdout(io.StringIO()) as printed, contextlib.redirect_stderr(printed):
            world, alice = start(handler)
            world.settle()
        expected = "one", "two"
        self.assertEqual(printed.getvalue().splitlines(), [f"[user/{alice.id[:8]}] {each}" for each in expected])
        self.assertRaisesRegex(AssertionError, "KeyError\nmessage: 'amount'", start(lambda c: {}["amount"])[1].got)


if __name__ == "__main__":
    unittest.main()
