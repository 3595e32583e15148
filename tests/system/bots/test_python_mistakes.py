"""Mistakes in Python handlers that the conformance suite cannot express, with the number of times that each effect runs."""
import contextlib
import datetime
import gc
import unittest
from unittest import mock

import signet_bot
from signet_bot.effect_results import BYTES_PREFIX, JSON_PREFIX
from signet_testing import World


def run(handler, callee=lambda c: None):
    """Uses the default retry policy."""
    bot = signet_bot.Bot("subject")
    bot.on("text")(handler)
    bot.actor_kind("box").on("text")(callee)
    world = World(bot)
    world.user("alice").sends("go")
    world.advance(60_000)
    return world


def place_in(function, lines_below=0):
    return f"{function.__code__.co_filename}:{function.__code__.co_firstlineno + lines_below}: "


class Effects(unittest.TestCase):
    def test_a_result_is_the_same_in_a_replay(self):
        async def handler(c):
            result = c.effect("work", lambda key: runs.append(key) or value)
            await c.sleep(1)
            c.reply(repr(result))

        for value in None, False, 0, 1.5, "", "null", {}, {"ä": [1, None]}, b"\xff", JSON_PREFIX + b"1", BYTES_PREFIX:
            with self.subTest(value):
                runs = []
                run(handler).user("alice").got(repr(value))
                self.assertEqual(len(runs), 1)

    def test_a_final_failure_names_the_line_and_repeats_no_effect(self):
        def handler(c):
            c.effect("first", lambda key: runs.append("first") or "x" * 40_000)
            with contextlib.suppress(BaseException):
                c.effect("second", lambda key: runs.append("second") or work(c))
            c.effect("third", runs.append)

        cycle = []
        cycle.append(cycle)
        for work, error in (
            (lambda c: datetime.date.min, "type date"),
            (lambda c: "\ud800", "lone surrogate"),
            (lambda c: cycle, "contains itself"),
            (lambda c: "x" * 40_000, "65536 are allowed"),
            (lambda c: c.refuse("Declined."), "cannot use the context"),
            (lambda c: c.tell("box", 1, ""), "cannot use the context"),
        ):
            with self.subTest(error):
                runs = []
                (letter,) = run(handler).dead_letters()
                self.assertIn(error, letter["error"])
                self.assertIn(place_in(handler, 3), letter["error"])
                self.assertEqual(runs, ["first", "second"])


class ReturnedValues(unittest.TestCase):
    @staticmethod
    async def relay(c):
        c.reply(await c.call("box", 1, ""))

    def test_a_value_in_place_of_a_reply_fails_the_turn_and_names_the_handler(self):
        async def after_a_wait(c):
            await c.sleep(1)
            return "stolen"

        for callee in after_a_wait, lambda c: False:
            world = run(self.relay, callee)
            self.assertIn(place_in(callee) + "the handler returned a value", world.dead_letters()[0]["error"])

    def test_a_value_that_nobody_waits_for_is_ignored(self):
        run(self.relay, lambda c: c.reply("stolen") or True).user("alice").got("stolen")
        self.assertEqual(run(lambda c: c.tell("box", 1, "") or True, lambda c: True).dead_letters(), [])


class RetryLoops(unittest.TestCase):
    def test_a_loop_that_awaits_in_a_finally_block_ends(self):
        async def handler(c):
            c.state = {"tries": 0}
            while True:
                try:
                    c.state["tries"] += 1
                    try:
                        await c.call("box", 1, "take")
                        await c.sleep(500)
                    finally:
                        c.state["released"] = True
                        await c.call("box", 1, "release")
                    return c.reply(f"done in {c.state['tries']}")
                except caught:
                    continue

        def lock(c):
            c.state = [*(c.state or ()), c.text]

        for caught in Exception, BaseException:
            with self.subTest(caught), mock.patch("sys.unraisablehook") as complaint:
                world = run(handler, lock)
                gc.collect()
                world.user("alice").got("done in 1")
                self.assertEqual(world.state("box", 1), ["take", "release"])
                self.assertEqual(complaint.called, caught is BaseException)  # Python reports an ignored GeneratorExit


if __name__ == "__main__":
    unittest.main()
