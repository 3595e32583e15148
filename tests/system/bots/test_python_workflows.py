"""What the conformance suite cannot express about workflows in Python: handles, misuse, stored handlers and the schedule vectors."""
import asyncio
import dataclasses
import datetime
import functools
import json
import pathlib
import shutil
import sys
import tempfile
import unittest
import warnings
import zoneinfo

import saga
import signet_bot
from tests.system.bots.bot_process import request
from signet_bot.schedules import check_schedule
from signet_testing import World

SOURCE = pathlib.Path(__file__).resolve().parents[3]


def make_bot(handler):
    """The actors of the kind "box" append each text to their state and reply with the whole state."""
    bot = signet_bot.Bot("flows", attempts_max=1)
    bot.on("text")(handler)

    @bot.actor_kind("box").on("text")
    def append(c):
        c.state = (c.state or "") + c.text
        c.reply(c.state)

    return bot


def start(handler):
    world = World(make_bot(handler))
    world.user("alice").sends("go")
    return world, world.user("alice")


class Handles(unittest.TestCase):
    def test_a_wait_starts_in_the_turn_in_which_it_is_awaited(self):
        async def handler(c):
            began, later, nap = c.now_ms, c.call("box", "a", "2", within_ms=500), c.sleep(1_000)
            await c.sleep(1_000)
            await c.call("box", "a", "1")
            c.reply(f"{later.succeeded()} {await c.all(later, nap)} {later.succeeded()} {c.now_ms - began}")

        world, alice = start(handler)
        world.advance(2_000)
        alice.got("False ['12', None] True 2000")
        world.check_replay()

    def test_a_call_precedes_the_tells_that_are_made_before_its_await(self):
        async def handler(c):
            call = c.call("box", "a", "1")
            c.tell("box", "a", "2")
            await call

        self.assertEqual(start(handler)[0].state("box", "a"), "12")

    def test_the_shorter_of_nested_timeouts_applies(self):
        async def handler(c):
            await c.timeout(c.timeout(c.sleep(3_000), 1_000), 2_000)

        world, alice = start(handler)
        world.advance(1_000)
        alice.got({"sentence": "There was no answer in time."}, "Refusal")

    def test_misuse_fails_the_turn_with_advice(self):
        async def twice(c):
            await (nap := c.sleep(0))
            await nap

        async def forgets_a_group(c):
            c.all(c.call("box", "a", "x"))
            await c.sleep(0)

        async def uses_asyncio(c):
            await asyncio.sleep(0)

        async def sleeps_with_asyncio(c):
            await asyncio.sleep(1)

        async def awaits_a_tell(c):
            await c.reply("x")

        def yields(c):
            yield c.tell("box", "a", "x")

        for handler, error in (
            (lambda c: c.sleep(1), f"{__file__}:{sys._getframe().f_lineno}: a wait was never awaited"),
            (forgets_a_group, "await every"),
            (uses_asyncio, f"{__file__}:{uses_asyncio.__code__.co_firstlineno + 1}: a handler has no asyncio"),
            (sleeps_with_asyncio, "use c.sleep"),
            (awaits_a_tell, "remove this await"),
            (yields, "contains yield"),
            (lambda c: c.sleep(datetime.timedelta(1)), "milliseconds, not a timedelta"),
            (lambda c: c.every("other", 1_000), 'on("timer:other")'),
            (lambda c: c.cron("other", "@daily"), 'on("timer:other")'),
            (twice, "awaited at most once"),
            (lambda c: c.all([c.sleep(1)] * 2), "awaited at most once"),
            (lambda c: c.first(c.all(), c.sleep(1)), "holds only calls, steps, signals and sleeps"),
            (lambda c: c.timeout("a reply", 1), "without await"),
            (lambda c: c.call("box", "a", "x").result(), "no result before"),
            (lambda c: c.http_first([]), "at least one"),
            (lambda c: c.http("pay", {"url": "https://a.invalid"}), "must be a str"),
            (lambda c: c.reply({"total": 1}), "not dict; use json.dumps"),
            (lambda c: c.tell("box", "a", {"total": 1}), "type= in a tell"),
            (lambda c: c.reply("x", typ="Order"), '"typ" is not known'),
            (lambda c: c.validate("Only for staff.", False), "the condition first"),
            (lambda c: c.http_all((str(number), "https://a.invalid") for number in range(101)), "more than 100"),
        ):
            with self.subTest(error):
                world, _ = start(handler)
                self.assertIn(error, world.dead_letters()[0]["error"])
                self.assertIsNone(world.state("box", "a"))

    def test_a_declaration_that_would_be_ignored_raises(self):
        bot = signet_bot.Bot("flows")
        kind = bot.actor_kind("box", attempts=2)
        self.assertIs(bot.actor_kind("box"), kind)
        self.assertIs(bot.actor_kind("box", attempts=2), kind)
        for declare, error in (
            (lambda: bot.on(print), "say what the handler is for"),
            (lambda: bot.on("text", retries=1), "unknown keyword 'retries'"),
            (lambda: bot.actor_kind("other", openTo=["shop"]), "unknown keyword 'openTo'"),
            (lambda: bot.actor_kind("box", open_to=["shop"]), "already has other options"),
            (lambda: bot.actor_kind("box", pause=False), "already has other options"),
        ):
            with self.subTest(error), self.assertRaisesRegex((TypeError, ValueError), error):
                declare()

    def test_open_to_takes_a_text_as_one_name(self):
        bank, callers = signet_bot.Bot("bank"), [signet_bot.Bot("shop"), signet_bot.Bot("s")]
        bank.actor_kind("account", open_to="shop").on("text")(lambda c: c.table("callers").put(c.text, 1))
        for caller in callers:
            caller.on("text")(lambda c: c.tell("bank/account", "a", c.text))
        world = World(bank, *callers)
        for name in ("shop", "s"):
            world.user("alice", name).sends(name)
        self.assertEqual(world.rows("account", "a", "callers"), {"shop": 1})

    def test_the_test_environment_refuses_what_a_node_refuses(self):
        for handler, error in (
            (lambda c: c.http("pay", "http://a.invalid/"), "https://HOST/PATH"),
            (lambda c: c.table("rows").put("key", 1, about="alice"), '"about" is not 64 hexadecimal digits'),
        ):
            with self.subTest(error):
                bot = make_bot(lambda c: c.tell("subject", "a", "x"))
                bot.actor_kind("subject").on("text")(handler)
                world = World(bot)
                world.services["pay"] = lambda request: (200, b"", {})
                world.user("alice").sends("go")
                self.assertIn(error, world.dead_letters()[0]["error"])

    def test_an_async_function_without_await_fails_the_turn_whatever_the_warning_filters(self):
        async def helper(c):
            await c.call("box", "a", "x")

        def discards(c):
            helper(c)
            c.reply("ok")

        async def keeps_until_the_end(c):
            work = helper(c)
            await c.sleep(0)
            c.reply(work.__name__)

        async def returns(c):
            return helper(c)

        self.enterContext(warnings.catch_warnings(action="ignore"))
        for handler in (discards, keeps_until_the_end, returns):
            with self.subTest(handler.__name__):
                world, alice = start(handler)
                self.assertRegex(world.dead_letters()[0]["error"], r"helper \(.*:\d+\) was called without await")
                alice.got_nothing()

    def test_a_coroutine_may_be_awaited_in_a_later_turn(self):
        async def helper(c):
            return await c.call("box", "a", "x")

        async def handler(c):
            work = helper(c)
            await c.sleep(0)
            c.reply(await work)

        start(handler)[1].got("x")

    def test_a_finally_block_counts_only_when_the_handler_leaves_its_try(self):
        effects = []

        async def handler(c):
            state = c.state = {"ends": 0}
            try:
                await c.sleep(1_000)
                state = c.state
            finally:
                state["ends"] += 1
                c.tell("box", "a", "released")
                c.effect("log", lambda key: effects.append(key) or "")
                c.reply(f"ended {state['ends']}")

        world, alice = start(handler)
        alice.got_nothing()
        world.advance(1_000)
        alice.got("ended 1")
        self.assertEqual((world.state("box", "a"), len(effects)), ("released", 1))

    def test_a_handler_that_is_suspended_in_the_state_is_kept_for_a_rollback(self):
        """Stored data: the state of a program of 0.2.0 that waits for a call."""
        bot = make_bot(lambda c: setattr(c, "state", c.state + 1))
        past = [{**request(4, "go"), "calls": "/box/a"}]
        state = {"$state": 1, "$past": past}
        answer = {"kind": "answer", "actor": "box/a", "call": 4, "type": "text", "text": "a"}
        for cause in {"mail": answer}, {"timer": {"name": "signet:call", "due_ms": 1, "text": "/box/a"}}:
            failed = bot.turn(request(5, state=state, **cause))
            self.assertIn("roll back", failed.pop("error"))
            self.assertEqual(failed, {"id": 5, "rule": {"attempts": 1, "pause": True}})
        self.assertEqual(bot.turn(request(5, state=state, mail={**answer, "call": 3})), {"id": 5})
        self.assertEqual(bot.turn(request(5, "go", state))["state"], {"$state": 2, "$past": past})


class Queries(unittest.TestCase):
    def test_a_query_returns_objects_and_cannot_wait(self):
        bot = make_bot(lambda c: None)
        box = bot.actor_kind("box", open_to_clients=["who"])
        box.on_query("who")(lambda c: c.reply_object("Who", {"key": c.key, "user": c.user}))

        @box.on_query("waits")
        async def waits(c):
            await c.sleep(1)

        world = World(bot)
        alice = world.user("alice")
        self.assertEqual(bot.describe()["queries"], ["box/who", "box/waits"])
        self.assertEqual(world.query("who", ("box", 7)), {"key": 7, "user": None})
        self.assertEqual(alice.query("who", "box/a"), {"key": "a", "user": alice.id})
        self.assertRaisesRegex(AssertionError, "read-only", world.query, "waits", "box/a")
        self.assertRaisesRegex(AssertionError, "no invocation is suspended", world.cancel, alice)
        self.assertRaisesRegex(ValueError, "declared twice", box.on_query("who"), print)
        self.assertRaisesRegex(ValueError, "1 to 64", box.on_query, "Who")


class Saga(unittest.TestCase):
    def test_a_changed_payment_window_does_not_break_an_order_in_flight(self):
        for window_ms in (1, 5_000):
            world = World(saga.bot)
            world.config["payment_window_ms"], alice = "1000", world.user("alice")
            for text in ("supply tea 1", "pay 1", "order 1 tea"):
                alice.sends(text)
            alice.got("Order 1 is reserved.")
            world.config["payment_window_ms"] = str(window_ms)
            world.advance(1_000)
            alice.got("Order 1 is confirmed.")

    def test_competing_orders_neither_lose_nor_create_stock(self):
        def scenario(world):
            alice, bob = world.user("alice"), world.user("bob")
            for text in ("supply tea 2", "supply cup 1", "pay 1", "pay 2"):
                alice.sends(text)
            world.settle()
            alice.sends("order 1 tea,cup")
            bob.sends("order 2 cup,tea,tea")
            world.advance(signet_bot.HOUR_MS)
            statuses = tuple(world.query("status", ("order", number)) for number in "12")
            outcomes.add((*statuses, world.query("left", "stock/tea"), world.query("left", "stock/cup")))
            self.assertEqual(world.dead_letters(), [])

        outcomes = set()
        World(saga.bot).explore(50, scenario)
        outcomes.discard(("failed", "failed", "2", "1"))  # each has held an item that the other needed
        self.assertEqual(outcomes, {("confirmed", "failed", "1", "0"), ("failed", "confirmed", "0", "0")})


class Schedules(unittest.TestCase):
    vectors = json.loads((SOURCE / "tests/vectors/schedules.json").read_text())

    def test_valid_schedules_are_accepted(self):
        for case in self.vectors["schedules"]:
            with self.subTest(case["name"]):
                self.assertIsNone(
                    check_schedule(case, round(datetime.datetime.fromisoformat(case["now"]).timestamp() * 1000))
                )

    def test_a_zone_without_a_file_is_found_through_its_link(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy("/usr/share/zoneinfo/Asia/Kolkata", directory / "Current")
        (directory / "tzdata.zi").write_text("L Missing Former_Name\nL Current Former\n")
        self.addCleanup(zoneinfo.reset_tzpath)
        zoneinfo.reset_tzpath([directory])
        check_schedule({"cron": "30 6 * * *", "zone": "Former"}, 0)
        for zone in "Former_Name", "Form":
            self.assertRaisesRegex(ValueError, f'zone "{zone}"', check_schedule, {"cron": "@daily", "zone": zone}, 0)

    def test_invalid_schedules_are_refused(self):
        for case in self.vectors["invalid"]:
            with self.subTest(case):
                self.assertRaises(ValueError, check_schedule, case, 0)


class MovedLoops(unittest.TestCase):
    """The old release stops after the second of three steps of one name."""

    def move(self, old_step, new_step, new_order=list):
        def release(step, order):
            async def pay_all(c):
                people = order(c.text.split())
                for index in range(3):
                    await c.run("pay", step(people, index))
                    if index == 1:
                        await c.sleep(1000)

            return make_bot(pay_all)

        world = World(release(old_step, list))
        world.user("alice").sends("zoe ann bob")
        world.settle()
        world.deploys(release(new_step, new_order))
        world.moves()

    @staticmethod
    def capturing(make):
        def step(people, index):
            value = make(people[index])
            return lambda key: value and None

        return step

    def test_captured_values_show_the_order(self):
        person = dataclasses.make_dataclass("Person", ["name"])
        steps = [self.capturing(make) for make in (str, str.encode, set, person, lambda name: lambda: name)]
        steps.append(lambda people, index: lambda key: people[index])
        steps.append(lambda people, index: functools.partial(max, people[index]))
        for step in steps:
            self.move(step, step)
            with self.assertRaisesRegex(AssertionError, "would get another value"):
                self.move(step, step, sorted)

    def test_a_repaired_step_may_rename_and_add_variables(self):
        def repaired(people, index):
            name, fee = people[index], 5
            return lambda key: [name, fee]

        self.move(self.capturing(str), repaired)
        with self.assertRaisesRegex(AssertionError, "cannot show"):
            self.move(self.capturing(str), repaired, sorted)

    def test_objects_and_separate_functions_are_no_evidence(self):
        client = object()
        for step in (
            self.capturing(lambda name: object()),
            self.capturing(lambda name: client),
            lambda people, index: (lambda key: 1) if index else (lambda key: 2),
        ):
            with self.assertRaisesRegex(AssertionError, "cannot show"):
                self.move(step, step)


if __name__ == "__main__":
    unittest.main()
