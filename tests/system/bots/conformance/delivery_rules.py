"""The rules of delayed tells and recurring timers that need no exact clock, and those of reply_to."""
from tests.system.bots.conformance.scenario import DUE, HOUR_MS, IMPERSONAL, NOTES, PAY, SAY, Scenario


class DeliveryRules(Scenario):
    def test_a_delayed_tell_blocks_nobody(self):
        self.says(
            ["tell", self.a, [["note", "never"]], {"after_ms": HOUR_MS}],
            ["call", self.a, [["note", "now "]]],
            ["tell", self.a, [["note", "soon"], NOTES, SAY], {"after_ms": 100}],
        )
        self.gets("now soon")
        self.env.replay("box/" + self.a)

    def test_tells_with_the_same_delay_keep_their_order(self):
        self.says(
            *(["tell", self.a, [["note", digit]], {"after_ms": 100}] for digit in "1234567"),
            ["tell", self.a, [NOTES, SAY], {"after_ms": 100}],
        )
        self.gets("1234567")

    def test_an_interval_continues_after_a_dead_letter_and_on_a_new_release(self):
        self.says(["now"], SAY, ["every", "t", 1_000, [PAY, ["only", "1", ["fail", "bug"]], DUE, SAY, ["cancel", "t"]]])
        start = int(self.next_message())
        self.gets_apology()
        self.env.deploy("2")
        self.env.drop(self.letter("bug"))
        due = int(self.next_message())
        self.assertGreater(due, start + 1_000)
        self.assertEqual((due - start) % 1_000, 0)
        self.assertEqual(len({key for _, _, key in self.requests("ok")}), 2, "each run has its own keys")

    def test_a_topic_that_the_gateway_would_refuse_fails_the_turn(self):
        for name in "a/" * 199, "ü" * 2046:
            self.fails("at most 4,096 bytes and 200 levels", ["publish_parameter", name])

    def test_an_invalid_schedule_fails_the_turn(self):
        self.fails("cron", ["cron", "t", "0 0 30 2 *", "UTC", []])
        self.fails("time zone", ["cron", "t", "* * * * *", "Mars/Olympus", []])

    def test_the_messages_of_actors_name_the_message_that_caused_the_work(self):
        self.says(
            ["link"],
            SAY,
            ["tell", self.a, [["say", "told"], ["call", self.b, [["send", "called"]]], ["send", "resumed"]]],
            ["tell", self.a, [["refuse", "No."]], {"after_ms": 1}],
            ["tell", self.c, [["say", "impersonal"], ["remind", "t", 1, [["send_to", self.ids["alice"]]]]], IMPERSONAL],
        )
        came = []
        self.until("seven messages", lambda: came.extend(self.env.take_replies("alice")) or len(came) == 7)
        link = came[0][0]
        named = dict.fromkeys(("told", "called", "resumed", '{"sentence":"No."}'), link)
        self.assertEqual(dict(came[1:]), {**named, "impersonal": "", "hello": ""})
