"""A saga with a list of undos and a final raise, disturbed at each of its waits in each way. The books must balance."""
import itertools
import unittest

from signet_bot import HOUR_MS, Bot, CallFailed
from signet_testing import World

ITEMS = "car", "hotel", "flight"


class Services:
    """The car and the flight are booked by steps. They remember keys, and what was cancelled before it arrived."""

    def __init__(self):
        self.booked, self.cancelled, self.keys = set(), set(), {}
        self.declines, self.is_down = set(), set()
        self.buggy_operation = None  # the check of a move would refuse a step that captures this value

    def perform(self, operation, key):
        assert self.keys.setdefault(operation, key) == key
        if operation in self.is_down:
            raise ConnectionError
        if operation in self.declines:
            raise CallFailed("Declined.")
        verb, item = operation.split()
        if verb == "cancel":
            self.cancelled.add(item)
            self.booked.discard(item)
        elif item not in self.cancelled:
            self.booked.add(item)


def make_bot(services, bug_after=None):
    """The hotel is a called actor with a step of its own."""
    bot = Bot("trips")
    bot.on("text")(lambda c: c.tell("trip", "7", "go") if c.text == "book" else c.cancel("trip", "7"))

    def perform(operation, key):
        if operation == services.buggy_operation:
            raise NameError
        services.perform(operation, key)

    async def order(c, operation):
        if operation.endswith("hotel"):
            await c.call("hotel", "ritz", operation)
        else:
            await c.run(operation, lambda key: perform(operation, key))
        if operation == bug_after:
            raise NameError

    @bot.actor_kind("trip").on("text")
    async def book(c):
        undos = []
        try:
            for item in ITEMS:
                undos.append(lambda item=item: order(c, f"cancel {item}"))
                await order(c, f"book {item}")
        except CallFailed:
            for undo in reversed(undos):
                await undo()
            raise
        c.state = "booked"

    @bot.actor_kind("hotel").on("text")
    async def hotel(c):
        operation = c.text
        if operation == services.buggy_operation:
            raise NameError
        await c.run(operation, lambda key: services.perform(operation, key))

    return bot


def for_each(*choices):
    """Runs a test for each combination, without faults and with crashes."""

    def decorate(test):
        def run(self):
            for *chosen, seed in itertools.product(*choices, range(2)):
                with self.subTest(chosen=chosen, seed=seed):
                    self.seed, self.services = seed, Services()
                    test(self, *chosen)

        return run

    return decorate


class Saga(unittest.TestCase):
    def start(self, bug_after=None, buggy_operation=None):
        self.services.buggy_operation = buggy_operation
        self.world = World(make_bot(self.services, bug_after), seed=self.seed)
        self.alice = self.world.user("alice")
        self.alice.sends("book")
        self.world.settle()

    def recover(self):
        self.services.is_down.clear()
        self.world.advance(5 * 60_000)

    def deploy_fix_and_retry(self):
        self.world.advance(13 * HOUR_MS)
        (letter,) = self.world.dead_letters()
        self.services.buggy_operation = None
        self.world.deploys(make_bot(self.services))
        self.world.retry(letter["letter"])
        self.world.settle()

    def assert_undone(self, last_item):
        self.assertEqual(self.services.booked, set())
        self.assertEqual(self.services.cancelled, set(ITEMS[: ITEMS.index(last_item) + 1]))
        self.assertIsNone(self.world.state("trip", "7"))

    def assert_declined_and_listed(self):
        self.alice.got({"sentence": "Declined."}, type="Refusal")
        (letter,) = self.world.dead_letters()
        self.assertEqual(letter["actor"], "trip/7")
        self.world.retry(letter["letter"])
        self.world.settle()

    @for_each(ITEMS)
    def test_a_decline_is_undone_and_never_runs_forward_again(self, item):
        self.services.declines.add(f"book {item}")
        self.start()
        self.services.declines.clear()
        self.assert_declined_and_listed()
        self.assert_undone(item)

    @for_each(("bug_after", "buggy_operation"), ITEMS)
    def test_a_bug_waits_for_its_fix_and_undoes_nothing(self, place, item):
        self.start(**{place: f"book {item}"})
        self.deploy_fix_and_retry()
        self.assertEqual((self.services.booked, self.services.cancelled), (set(ITEMS), set()))
        self.assertEqual((self.world.state("trip", "7"), self.world.dead_letters()), ("booked", []))

    @for_each(("bug_after", "buggy_operation"), ITEMS)
    def test_a_bug_in_an_undo_waits_for_its_fix(self, place, item):
        self.services.declines.add("book flight")
        self.start(**{place: f"cancel {item}"})
        self.deploy_fix_and_retry()
        self.assert_declined_and_listed()
        self.assert_undone("flight")

    @for_each(("program", "operator", "erasure"), ITEMS)
    def test_a_cancellation_or_an_erasure_undoes_what_has_begun(self, how, item):
        self.services.is_down.add(f"book {item}")
        self.start()
        self.disturb(how)
        self.recover()
        self.assert_undone(item)
        self.assertEqual(self.world.dead_letters(), [])

    @for_each(("program", "operator", "erasure"), ITEMS)
    def test_neither_interrupts_an_undo(self, how, item):
        self.services.declines.add("book flight")
        self.services.is_down.add(f"cancel {item}")
        self.start()
        self.disturb(how)
        self.recover()
        self.assert_undone("flight")

    def disturb(self, how):
        if how == "program":
            self.alice.sends("cancel")
        elif how == "operator":
            self.world.cancel("trip/7")
        else:
            self.world.erases(self.alice)
        self.world.settle()


if __name__ == "__main__":
    unittest.main()
