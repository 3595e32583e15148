"""signet_testing, and the actors of signet_bot in it."""
import os
import time
import unittest
import unittest.mock

import signet_bot
from tests.system.bots.juggler import bot
from signet_testing import World
from signet_testing.engine import Engine

PAYROLL = """
import functools, logging, signet_bot
bot, log, URL = signet_bot.Bot("payroll"), logging.getLogger("payroll"), "https://old.invalid/"

class Payee:
    AMOUNTS = [10, 20]
    def __init__(self, name): self.name = name
    def amount(self, index): return self.AMOUNTS[index]

PEOPLE = [Payee(name) for name in ("ann", "bob")]

@functools.cache
def find(index): return PEOPLE[index]

def pay(index):
    log.debug("paying")
    return [URL, find(index).name, find(index).amount(index)]

@bot.on("text")
async def pay_all(c):
    for index in range(2):
        await c.run("pay", lambda key: pay(index))
    await c.sleep(1000)
"""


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
        with self.assertRaisesRegex(AssertionError, "received nothing; box/a has failed: bug"):
            alice.got("1")

    def test_a_step_that_has_become_a_dead_letter_is_no_longer_called_failing(self):
        async def pay(c):
            await c.run("pay", lambda key: 1 / 0)

        payer = signet_bot.Bot("payer")
        payer.on("text")(pay)
        world = World(payer)
        alice = world.user("alice")
        alice.sends("")
        self.assertRaisesRegex(AssertionError, 'the step "pay" is failing', alice.got)
        world.advance(13 * signet_bot.HOUR_MS)
        with self.assertRaisesRegex(AssertionError, 'has failed: the step "pay"') as raised:
            alice.got()
        self.assertNotIn("is failing", str(raised.exception))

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

    def test_work_runs_in_the_order_in_which_it_was_sent(self):
        world = World(bot)
        people = [world.user(str(number)) for number in range(100)]
        for each in people:
            each.sends("call a add 1")
        self.assertEqual([int(each.got()) for each in people], list(range(1, 101)))

    def test_a_test_sets_the_state_of_an_actor(self):
        world = World(bot)
        alice = world.user("alice")
        for state, total in (40, "42"), (None, "2"):
            world.set_state("box", "a", state)
            alice.sends("call a add 2")
            alice.got(total)
        self.assertRaisesRegex(AssertionError, 'kind "bag"', world.set_state, "bag", "a", 1)
        self.assertRaisesRegex(AssertionError, "bytes of state", world.set_state, "box", "a", "x" * 70_000)
        self.assertRaisesRegex(AssertionError, "JSON cannot hold", world.set_state, "box", "a", float("nan"))

    def test_an_exception_of_a_stub_reaches_the_test_and_the_turn_runs_again(self):
        world = World(bot)
        alice = world.user("alice")
        alice.sends("http https://service.invalid")
        self.assertRaisesRegex(AssertionError, "no real requests", world.settle)
        world.services["service"] = unittest.mock.Mock(side_effect=[KeyError, (200, b"fine", {})])
        self.assertRaises(KeyError, world.settle)
        alice.got("200 fine")

    def test_a_stub_may_use_its_environment(self):
        world = World(bot)
        alice, bob = world.user("alice"), world.user("bob")
        world.services["service"] = lambda request: bob.sends("call a add 1") or (200, b"%d" % world.now_ms, {})
        world.advance(5)
        alice.sends("http https://service.invalid")
        alice.got(f"200 {world.now_ms}")
        bob.got("1")

    def test_a_failure_of_explore_names_the_fault_and_its_seed_repeats_it(self):
        def scenario(world):
            service = world.services["service"] = unittest.mock.Mock(return_value=(200, b"", {}))
            world.user("alice").sends("http https://service.invalid")
            world.settle()
            service.assert_called_once()

        with self.assertRaisesRegex(AssertionError, r"failure:\n  - the node crashes after the request.*\n  To") as why:
            World(bot).explore(100, scenario)
        seed = int(str(why.exception).rpartition("seed=")[2].rstrip(")"))
        self.assertRaisesRegex(AssertionError, "called once", scenario, World(bot, seed=seed))

    def test_a_step_that_changes_a_variable_of_its_handler_is_reported(self):
        careless = signet_bot.Bot("careless")

        @careless.on("text")
        async def collect(c):
            seen = []
            await c.all(*(c.run("add", lambda key: seen.append(1)) for _ in range(int(c.text))))
            await c.sleep(0)
            c.reply(str(len(seen)))

        for steps in "1", "40":  # a long journal is not replayed in every turn
            alice = World(careless).user("alice")
            alice.sends(steps)
            self.assertRaisesRegex(AssertionError, "a step of alice changed a variable of its handler", alice.got)

    def test_a_change_that_only_a_later_step_reads_is_reported(self):
        careless = signet_bot.Bot("careless")

        @careless.on("text")
        async def buy(c):
            order = {"payment": {"receipt": None}}
            await c.run("first", lambda key: 1)
            await c.run("charge", lambda key: order["payment"].update(receipt="R1"))
            await c.run("ship", lambda key: bool(order))
            c.reply("shipped")

        alice = World(careless).user("alice")
        alice.sends("go")
        self.assertRaisesRegex(AssertionError, 'the step "charge" changed a variable of its handler', alice.got)

    def test_steps_of_one_name_move_only_if_the_module_level_data_that_they_reach_is_unchanged(self):
        def load(*change):
            module = {"__name__": "payroll"}
            exec(PAYROLL.replace(*change), module)
            return module["bot"]

        for before, after, refusal in (
            ('"ann", "bob"', '"bob", "ann"', "another value of .*PEOPLE"),
            ("[10, 20]", "[20, 10]", "another value of .*AMOUNTS"),
            ("old.invalid", "new.invalid", None),
            ("[URL, ", "[URL, 'fixed', ", None),
        ):
            world = World(load("", ""))
            world.user("alice").sends("go")
            world.settle()
            world.deploys(load(before, after))
            if refusal:
                self.assertRaisesRegex(AssertionError, refusal, world.moves)
            else:
                world.moves()

    def test_a_missing_or_older_program_is_named_with_the_next_step(self):
        for program, error in ("/nowhere/signet", "cannot find the program /nowhere/signet"), ("false", "has ended"):
            with unittest.mock.patch.dict(os.environ, SIGNET_BINARY=program):
                with self.assertRaisesRegex((OSError, RuntimeError), error + ".*PATH or set SIGNET_BINARY"):
                    Engine().open(0)

    def test_the_engine_exits_cleanly_with_a_store_that_it_has_kept_for_reuse(self):
        engine = Engine()
        engine.open(0)
        engine._stop()
        self.assertEqual(engine._process.wait(), 0)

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
