"""Python handlers across waits: cached copies, the turn after a step, deterministic sources and the journals of 0.4.0."""
import contextvars
import copy
import datetime
import json
import logging
import os
import pickle
import random
import secrets
import sys
import threading
import time
import unittest
import uuid

import signet_bot
from signet_bot.step_server import DEBT_MAX, QuickPlaces
from tests.system.bots import SDK
from tests.system.bots.bot_process import BotProcess, request

NOW_MS = 1_700_000_000_000
DEADLINE = {"timer": {"name": "signet:call", "due_ms": NOW_MS + 1}}
OUTCOME = {"kind": "answer", "actor": "signet:step/0", "call": 1, "type": "", "id": "ab"}

# It imports its functions before the SDK.
PROGRAM = """
from datetime import datetime
from random import random
from time import time
from uuid import uuid4
import sys, threading

def draw(clock=time, now=datetime.now):
    return f"{clock()} {now().year} {random()} {uuid4()}"

import signet_bot
bot, gate = signet_bot.Bot("steps"), threading.Event()

@bot.on("text")
async def run(c):
    names = []
    for code in c.text.split(";"):
        c.state = await c.run("work", lambda key: eval(code.partition("|")[0], {**globals(), "names": names}))
        c.reply(f"{c.state} {c.now_ms} {draw()} {eval(code.partition('|')[2] or '0')}")

bot.run()
"""


def recorded(asked, result):
    """What a node appends to the journal."""
    update = result["journal"]
    turn = {name: value for name, value in asked.items() if name not in ("journal", "cache", "config")}
    turn["outside"] = result.get("outside", [])
    return {
        "request": json.dumps(turn),
        "awaits": update["awaits"],
        "fingerprint": update["fingerprint"],
        "has_state": update.get("keeps_state", False),
    }


def cache(key, seen):
    return {"key": key, "from": seen, "drop": []}


def bot_of(handler):
    bot = signet_bot.Bot("subject")
    bot.on("text")(handler)
    return bot


class Continuation(unittest.TestCase):
    def setUp(self):
        self.bot = self.enterContext(
            BotProcess(sys.executable, "-c", PROGRAM, env={**os.environ, "PYTHONPATH": str(SDK)})
        )

    def begin(self, text):
        first = request(1, text)
        self.bot.write(first)
        return [recorded(first, self.bot.read())]

    def start_step(self, id, journal, seen=0, key=1, state=None):
        then = request(id + 1, state=state, mail=OUTCOME, number=len(journal) + 1, seed=f"{id:064}")
        self.bot.write({"id": id, "step": 0, "journal": journal[seen:], "cache": cache(key, seen), "then": then})
        return then

    def test_each_continued_turn_equals_its_replay(self):
        journal, state = self.begin("1;'two';None"), None
        for seen, id in (0, 10), (2, 20), (3, 30):
            then = self.start_step(id, journal, seen, state=state)
            outcome, continued = self.bot.read(), self.bot.read()
            then["mail"] = {**OUTCOME, **outcome["mail"][0], "actor": OUTCOME["actor"]}
            then["now_ms"] += outcome["continued_ms"]
            self.bot.write({**then, "journal": journal})
            self.assertEqual(self.bot.read(), continued)
            self.assertIn(f" {then['now_ms']} {then['now_ms'] / 1000} 2023 ", continued["send"][0]["text"])
            if continued["journal"] != "end":
                journal, state = [*journal, recorded(then, continued)], continued["state"]
        self.assertEqual(continued["journal"], "end")

    def test_a_step_or_a_handler_that_hangs_delays_no_other_step(self):
        for hanging in "gate.wait(60)", "1|gate.wait(60)":
            quick, stuck, opening, closing = map(self.begin, ("1", hanging, "gate.set()", "gate.clear()"))
            for id in range(10, 40, 2):  # the reading thread now runs these steps itself
                self.start_step(id, quick, key=id)
                self.assertEqual([self.bot.read()["id"], self.bot.read()["id"]], [id, id + 1])
            self.start_step(100, stuck, key=2)
            self.start_step(200, opening, key=3)
            results = {each["id"]: each for each in (self.bot.read() for _ in range(4))}
            self.assertIn("True", results[101]["send"][0]["text"])
            self.start_step(300, closing)
            self.bot.read(), self.bot.read()

    def test_a_finished_turn_does_not_wait_for_the_next_step_or_handler_to_end(self):
        for hanging in "gate.wait(60)", "1|gate.wait(60)":
            quick, stuck = self.begin("1"), self.begin("1;" + hanging)
            for id in range(10, 500, 2):  # the reading thread now runs these steps itself
                self.start_step(id, quick, key=id)
                self.bot.read(), self.bot.read()
            self.start_step(500, stuck, key=2)
            self.bot.read(), self.bot.read()
            self.bot.write(
                {"id": 600, "step": 0, "journal": quick, "then": request(601, mail=OUTCOME)},
                {"id": 700, "step": 0, "cache": cache(2, 2), "then": request(701, mail=OUTCOME)},
            )
            early = {self.bot.read()["id"] for _ in range(3 if "|" in hanging else 2)}
            self.assertEqual(early - {700}, {600, 601})
            self.setUp()

    def test_a_continued_turn_gets_a_plain_text_for_a_subclass_of_str(self):
        self.start_step(10, self.begin("type('Name', (str,), {})('a')|type(c.state)"))
        self.bot.read()
        self.assertIn("<class 'str'>", self.bot.read()["send"][0]["text"])

    def test_a_continued_turn_stops_before_an_effect_and_cannot_end_the_process(self):
        for code, field in ("c.effect('pay', lambda key: sys.exit())", "begin"), ("sys.exit()", "error"):
            self.start_step(10, self.begin("1|" + code))
            self.bot.read()
            self.assertIn(field, self.bot.read())
        self.assertEqual(self.bot.end(), 0)

    def test_a_handler_does_not_continue_after_its_step_has_changed_its_list(self):
        journal = self.begin("names.append(1)")
        self.start_step(10, journal)
        self.assertNotIn("continued_ms", self.bot.read())
        self.assertEqual(self.bot.end(), 0)


class StepsOfTheReadingThread(unittest.TestCase):
    def setUp(self):
        self.places = QuickPlaces()
        self.assertNotIn("line", self.places)
        self.run_quickly(1_000)

    def run_quickly(self, count):
        for _ in range(count):
            self.places.note_run("line", 0)

    def test_a_rare_delay_is_forgiven_and_a_series_is_not(self):
        for _ in range(10):
            self.places.note_run("line", 0.004)
            self.assertIn("line", self.places)
            self.run_quickly(20)
        for _ in range(3):
            self.places.note_run("line", 0.004)
        self.assertNotIn("line", self.places)

    def test_a_stuck_step_is_not_forgiven(self):
        self.places.note_stuck_run("line")
        self.run_quickly(10)
        self.places.note_slow_turn("line")
        self.run_quickly(10)
        self.assertNotIn("line", self.places)
        self.places.note_run("line", 3_600)
        self.run_quickly(DEBT_MAX)
        self.assertIn("line", self.places)

    def test_slow_turns_leave_the_reading_thread_until_the_next_quick_one(self):
        for _ in range(10):
            self.places.note_slow_turn("line")
        self.assertNotIn("line", self.places)
        self.run_quickly(1)
        self.assertIn("line", self.places)


class CachedHandlers(unittest.TestCase):
    def test_a_wait_of_any_kind_is_not_replayed(self):
        answer = {"kind": "answer", "actor": "box/a", "type": "text", "text": ""}
        for wait, cause in (
            (lambda c: c.sleep(1), lambda number: DEADLINE),
            (lambda c: c.ask("?"), lambda number: {"text": "yes"}),
            (lambda c: c.call("box", "a", ""), lambda number: {"mail": {**answer, "call": number - 1}}),
            (lambda c: c.all(c.call("box", "a", "")), lambda number: {"mail": {**answer, "call": number - 1}}),
        ):
            starts = []

            async def handler(c):
                starts.append(c.text)
                while True:
                    await wait(c)

            bot = bot_of(handler)
            result = bot.turn(request(1, "go", cache=cache(1, 0)))
            for number in range(2, 6):
                self.assertTrue(result["journal"]["resumable"])
                result = bot.turn(request(number, cache=cache(1, number - 1), **cause(number)))
            self.assertEqual(starts, ["go"])

    def test_a_copy_catches_up_and_keeps_its_own_context_variables(self):
        name = contextvars.ContextVar("name")

        async def handler(c):
            name.set(c.text)
            for _ in range(3):
                await c.sleep(1)
            c.reply(name.get())

        bot, turns = bot_of(handler), [request(1, "first"), request(2, **DEADLINE), request(3, **DEADLINE)]
        journal = [recorded(turns[0], bot.turn({**turns[0], "cache": cache(1, 0)}))]
        for turn in turns[1:]:
            journal.append(recorded(turn, bot.turn({**turn, "journal": journal})))
        bot.turn(request(1, "second"))
        self.assertTrue(bot.turn(request(4, cache=cache(2, 1), journal=journal[1:], **DEADLINE))["needs_journal"])
        last = bot.turn(request(4, cache=cache(1, 1), journal=journal[1:], **DEADLINE))
        self.assertEqual(last["send"][0]["text"], "first")

    def test_a_copy_that_has_read_a_changed_setting_is_replayed(self):
        async def handler(c):
            c.config("fee")
            await c.sleep(1)

        bot = bot_of(handler)
        bot.turn(request(1, "go", cache=cache(1, 0), config={"fee": "1"}))
        self.assertTrue(bot.turn(request(2, cache=cache(1, 1), config={"fee": "2"}, **DEADLINE))["needs_journal"])

    def test_a_turn_in_the_copy_of_a_step_reports_an_assigned_variable(self):
        async def handler(c):
            total = 0

            def add(key):
                nonlocal total
                total += 1

            await c.run("add", add)

        bot, first = bot_of(handler), request(1, "go")
        bot.turn({"id": 2, "step": 0, "journal": [recorded(first, bot.turn(first))], "cache": cache(1, 0)})
        failed = bot.turn(request(3, mail={**OUTCOME, "type": "json", "text": "null"}, cache=cache(1, 1)))
        self.assertIn('the step "add" changed a variable', failed["error"])

    def test_a_journal_of_0_4_0_resumes_with_the_same_key(self):
        """The fingerprints and the key are those that the SDK of 0.4.0 computes."""

        async def handler(c):
            c.reply("begun")
            c.tell("box", "b", "told")
            c.effect("note", str)
            c.http("rate", "https://a.invalid/", "POST", body="5")
            await c.call("box", "a", "called")
            await c.first(c.sleep(1), c.run("pay", lambda key: key))

        outside = [{"name": "note", "answer": ""}, {"name": "rate", "answer": "200\n\n"}]
        answer = {"kind": "answer", "actor": "box/a", "call": 1, "type": "text", "text": "", "id": "ab"}
        journal = [
            {
                "request": json.dumps(request(1, "go", outside=outside)),
                "awaits": "/box/a",
                "fingerprint": "7a062adfa3be 00fc057a3dbb ffd3ed8fb1c4",
            },
            {
                "request": json.dumps(request(2, mail=answer)),
                "awaits": "signet:wait",
                "fingerprint": "11aea6b09946 f48212d320c4",
            },
        ]
        result = bot_of(handler).turn({"id": 3, "step": 1, "journal": journal})
        self.assertEqual(result["mail"][0]["text"], "56b5fd62b134868fd8f4524f8804ef61")


class Sources(unittest.TestCase):
    def value_of(self, read, **more):
        values = []

        async def handler(c):
            values.append(read(c))

        self.assertEqual(bot_of(handler).turn(request(1, "go", **more)), {"id": 1})
        return values[0]

    def test_every_form_of_the_wall_clock_shows_the_turn(self):
        seconds, utc = NOW_MS // 1000, datetime.timezone.utc
        for read, expected in (
            (time.time_ns, seconds * 10**9),
            (lambda: time.clock_gettime(time.CLOCK_REALTIME), seconds),
            (time.gmtime, time.gmtime(seconds)),
            (time.asctime, time.ctime(seconds)),
            (lambda: time.strftime("%Y"), "2023"),
            (lambda: time.strftime("%Y", time.gmtime(0)), "1970"),
            (lambda: datetime.datetime.now(tz=utc), datetime.datetime.fromtimestamp(seconds, utc)),
            (datetime.datetime.utcnow, datetime.datetime(2023, 11, 14, 22, 13, 20)),
            (datetime.date.today, datetime.date.fromtimestamp(seconds)),
        ):
            self.assertEqual(self.value_of(lambda c: read()), expected)

    def test_random_values_depend_only_on_the_seed_and_leave_c_random_alone(self):
        expected = random.Random(request(1)["seed"]).random()
        for draw in (
            uuid.uuid4,
            uuid.uuid1,
            lambda: random.sample(range(10**9), k=2),
            lambda: random.Random().random(),
        ):
            first, second, own = self.value_of(lambda c: (draw(), draw(), c.random.random()))
            self.assertNotEqual(first, second)
            self.assertEqual((first, own), (self.value_of(lambda c: draw()), expected))
            self.assertNotEqual(first, self.value_of(lambda c: draw(), seed="00" * 32))

    def test_threads_logs_and_handlers_that_cannot_wait_get_real_values(self):
        times = []

        def in_thread(c):
            thread = threading.Thread(target=lambda: times.append(time.time()))
            thread.start()
            thread.join()

        self.value_of(in_thread)
        times.append(self.value_of(lambda c: logging.makeLogRecord({}).created))
        bot_of(lambda c: secrets.token_hex() and times.append(time.time())).turn(request(1, "go"))
        self.assertEqual([each != NOW_MS / 1000 for each in times], [True] * 3)

    def test_a_redirected_function_is_used_as_before(self):
        holder = type("Holder", (), {"convert": time.gmtime})()
        self.assertEqual(holder.convert(0).tm_year, 1970)
        self.assertIs(pickle.loads(pickle.dumps(uuid.uuid4)), uuid.uuid4)
        self.assertIs(copy.deepcopy(time.time), time.time)


class FinalErrors(unittest.TestCase):
    def test_entropy_and_limits_fail_once_at_their_line(self):
        for error, act in (
            ("system's entropy", lambda c: secrets.token_hex()),
            ("system's entropy", lambda c: os.urandom(1)),
            ("messages sent in one turn: 257", lambda c: [c.reply("") for _ in range(257)]),
            ("message's type", lambda c: c.reply_object("t" * 129, 1)),
            ("people to whom", lambda c: c.send_to_many(map(str, range(10_001)), "")),
            ("timer's payload", lambda c: c.remind("t", 1, b"x" * 4097)),
            ("in one tell, call or answer: 65538", lambda c: c.call("box", "a", "ä" * 32_769)),
            ("rows changed in one turn: 1025", lambda c: [c.table("t").put(key, 1) for key in range(1025)]),
            ("mail and changed rows", lambda c: [c.tell("box", "a", "x" * 60_000) for _ in range(8)]),
            ("with the name before it", lambda c: c.table("t").find(["k" * 128] * 2)),
        ):

            async def handler(c):
                act(c)

            with self.subTest(error):
                failed = bot_of(handler).turn(request(1, "go"))
                self.assertIn(error, failed["error"])
                self.assertIn(f"{__file__}:{act.__code__.co_firstlineno} ", failed["trace"])
                self.assertEqual(failed["rule"]["attempts"], 1)

    def test_the_state_and_a_rewritten_row_are_measured_as_they_are_stored(self):
        def handler(c):
            for _ in range(10):
                c.table("t").put("key", "x" * 65_534)
            c.state = "ä" * int(c.text)

        self.assertNotIn("error", bot_of(handler).turn(request(1, "32767")))
        failed = bot_of(handler).turn(request(1, "32768"))
        self.assertIn("bytes of state: 65538", failed["error"])
        self.assertEqual(failed["rule"]["attempts"], 1)


if __name__ == "__main__":
    unittest.main()
