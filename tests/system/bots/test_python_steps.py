"""What the conformance suite cannot express about steps and keys in Python: values, closures and async functions."""
import asyncio
import datetime
import functools
import json
import sys
import unittest

from tests.system.bots.test_python_workflows import start

import signet_bot
from signet_bot.json_text import compact_json, dump_json, parse_json


def outcome(function, **policy):
    found = []

    async def handler(c):
        try:
            found.append(await c.run("work", function, **policy))
        except signet_bot.CallFailed as failure:
            found.append(str(failure))

    world, _ = start(handler)
    letters = world.dead_letters()
    return letters[0]["error"] if letters else found[0]


class Steps(unittest.TestCase):
    def test_every_json_value_and_bytes_come_back_unchanged(self):
        for value in None, "", "null", b"", b"text", b"\xff", 0, False, 2**70, [1.5, {"a": "ü\0"}]:
            self.assertEqual(repr(outcome(lambda key: value)), repr(value))

    def test_a_result_that_cannot_be_recorded_fails_without_a_repeat(self):
        keys = []
        self.assertIn("type date", outcome(lambda key: keys.append(key) or datetime.date.min))
        self.assertEqual(len(keys), 1)

    def test_a_retry_has_the_same_key_and_the_state_of_its_service(self):
        keys = ()

        def flaky(key):
            nonlocal keys
            keys += (key,)
            return 1 / (len(keys) - 1)

        self.assertEqual(outcome(flaky, attempts=2), 1)
        self.assertEqual(*keys)

    def test_async_functions_share_one_loop_even_after_an_exit(self):
        async def loop_id(key):
            await asyncio.gather(asyncio.sleep(0), asyncio.to_thread(int))
            return id(asyncio.get_running_loop())

        async def leave(key):
            sys.exit()

        first = outcome(loop_id)
        self.assertIn("SystemExit", outcome(leave, attempts=1))
        self.assertEqual(outcome(lambda key: loop_id(key)), first)

    def test_each_step_of_a_loop_has_its_own_value_of_the_variable(self):
        async def handler(c):
            c.reply("".join(await c.all([c.run("echo", lambda key: each) for each in "abc"])))

        start(handler)[1].got("abc")

    def test_a_local_function_that_a_step_calls_has_that_value_too(self):
        async def handler(c):
            def repeat(times):
                return each + repeat(times - 1) if times else ""

            steps = []
            for each in "abc":
                steps.append(c.run(each, lambda key: repeat(2)))
            c.reply("".join(await c.all(steps)))

        start(handler)[1].got("aabbcc")

    def test_a_wrapped_function_has_that_value_too(self):
        calls = 0

        def counted(inner):
            def wrapper(*arguments):
                nonlocal calls
                calls += 1
                return inner(*arguments)

            return wrapper

        class Decorator:
            def __init__(self, inner):
                self.inner, self.itself = inner, self

            def __call__(self, key):
                return self.inner(key)

        async def handler(c):
            c.reply("".join(await c.all([c.run(each, wrap(lambda key: each)) for each in "abc"])))

        for wrap in (
            counted,
            Decorator,
            functools.partial,
            lambda inner: counted(Decorator(inner)),
            lambda inner: lambda key, call=inner: call(key),
            lambda inner: functools.partial(lambda key, call: call(key), call=inner),
        ):
            start(handler)[1].got("abc")
        self.assertEqual(calls, 6)

    def test_a_later_step_in_a_finally_block_does_not_hide_an_incomplete_compensation(self):
        async def handler(c):
            try:
                await c.run("book", lambda key: 1 / 0, attempts=1)
            finally:
                try:
                    await c.run("refund", lambda key: 1 / 0, attempts=1)
                finally:
                    await c.run("unlock", lambda key: None)

        (letter,) = start(handler)[0].dead_letters()
        self.assertIn('the step "refund" did not finish', letter["error"])

    def test_a_refusal_within_a_task_group_is_final(self):
        async def decline():
            raise signet_bot.CallFailed("No.")

        async def work(key):
            async with asyncio.TaskGroup() as group:
                group.create_task(decline())

        self.assertEqual(outcome(work), "No.")

    def test_a_step_that_is_the_first_to_use_the_state_may_read_it_but_not_change_it(self):
        async def handler(c):
            c.state = [1]
            await c.sleep(0)
            try:
                c.reply(str(await c.run("use", lambda key: use(c))))
            except signet_bot.CallFailed as failure:
                c.reply(str(failure))

        for use, expected in (
            (lambda c: c.state, "[1]"),
            (lambda c: c.state.append(2), "cannot change the context"),
            (lambda c: setattr(c, "state", None), "cannot change the context"),
        ):
            world, alice = start(handler)
            world.advance(1)
            self.assertIn(expected, alice.got())
            self.assertEqual(world.state("user", alice.id), [1])

    def test_a_function_without_a_key_is_refused_at_its_line(self):
        self.assertRegex(outcome(lambda: 1), r"steps.py:\d+: the function of a step takes one argument")
        self.assertIn("takes one argument", outcome(lambda item=1: item))
        self.assertIn("takes a name and a function", outcome("a result"))

    def test_a_failed_expectation_names_the_failing_step(self):
        async def handler(c):
            await c.run("lookup", lambda key: {}[key])

        self.assertRaisesRegex(
            AssertionError, r'(?s)"lookup" is failing: KeyError.*steps.py:\d+', start(handler)[1].got
        )


class JsonText(unittest.TestCase):
    def test_it_equals_that_of_the_standard_library(self):
        for value in None, True, "ü\0\U0001f600", -(2**70), [1e100, float("inf"), ()], {"b": {}, "a": [""], 1: None}:
            self.assertEqual(dump_json(value), json.dumps(value))
            self.assertEqual(compact_json(value), json.dumps(value, separators=(",", ":"), ensure_ascii=False))
        self.assertRaises(TypeError, dump_json, {1})
        cycle = []
        cycle.append(cycle)
        self.assertRaises(ValueError, compact_json, cycle)

    def test_parsing_accepts_and_refuses_what_the_standard_library_does(self):
        for text in "[1]", " [1]", "[1]\n", b"[1]":
            self.assertEqual(parse_json(text), [1])
        for text in "", "[1] 2", "[1,", "nul", b"\xff":
            self.assertRaises(ValueError, parse_json, text)


class Keys(unittest.TestCase):
    def test_a_text_of_twenty_digits_is_another_key_than_its_number(self):
        text = f"{7:020}"
        keys = [7, text, (text, 1), text + " ", 8]

        def handler(c):
            table = c.table("rows")
            table.put(7, 0)
            self.assertEqual(table.find(text), 0, "as in earlier releases")
            for place, key in enumerate(keys):
                table.put(key, place)
            self.assertEqual([key for key, _ in table.all()], keys)
            self.assertEqual(list(map(table.find, keys)), [0, 1, 2, 3, 4])
            self.assertEqual(table.under(text), [(text, 1), ((text, 1), 2)])
            self.assertEqual(table.after(text, 1), table.range((text, 0), text + " "))
            for _ in range(2):
                table.erase(text)
                self.assertIsNone(table.find(text))

        world, alice = start(handler)
        self.assertEqual(world.dead_letters(), [])
        self.assertEqual(list(world.rows("user", alice.id, "rows").values()), [0, 2, 3, 4])


if __name__ == "__main__":
    unittest.main()
