"""The rules that need the exact clock and the seeds of a test environment."""
import datetime
import json

from tests.system.bots.conformance.scenario import (
    CANCELLED,
    CATCH,
    DUE,
    HOUR_MS,
    LATE,
    NOTES,
    OUTCOMES,
    SAY,
    SEND,
    Scenario,
)


def time_ms(text):
    return int(datetime.datetime.fromisoformat(text + "+00:00").timestamp() * 1000)


def sleep(ms):
    return ["one", [["sleep", ms]]]


class ClockRules(Scenario):
    """The clock starts on Monday, 1 January 2024, at 09:00 UTC."""

    def now(self):
        self.says(["now"], SAY, who="bob")
        return int(self.next_message("bob"))

    def times_after(self, start, ms):
        self.env.wait(ms)
        return [int(each) - start for each in self.env.take("alice")]

    def check_cron(self, rule, zone, start, end, *runs):
        """All times are in UTC and in 2024."""
        with self.subTest(rule=rule, zone=zone, start=start):
            self.reset("conformer")
            self.env.wait(time_ms("2024-" + start) - self.now())
            self.says(["cron", "t", rule, zone, [DUE, SAY]])
            elapsed_ms = time_ms("2024-" + end) - time_ms("2024-" + start)
            self.assertEqual(self.times_after(0, elapsed_ms), [time_ms("2024-" + each) for each in runs])

    def test_sleeps_and_timeouts_end_at_their_times(self):
        start, now = self.now(), (["now"], SAY)
        sleeps = [["sleep", 3_000], ["sleep", 2_000]]
        self.says(sleep(1_000), *now, ["all", sleeps], *now, ["first", sleeps], *now)
        self.says(["all", sleeps, {"timeout_ms": 2_500, **CATCH}], *now)
        self.assertEqual(self.times_after(start, HOUR_MS), [1_000, 4_000, 6_000, 8_500])

    def test_ten_calls_of_a_second_take_a_second(self):
        start = self.now()
        self.says(["all", [["call", number, [sleep(1_000)]] for number in range(10)]], ["now"], SAY)
        self.assertEqual(self.times_after(start, HOUR_MS), [1_000])

    def test_an_answer_replaces_a_missed_deadline_while_the_group_waits(self):
        slow = ["call", self.a, [sleep(2_000), ["say", "slow"]], {"within_ms": 1_000}]
        self.says(["all", [slow, ["sleep", 3_000]]], SAY)
        self.gets("slow,")
        self.assertEqual(self.env.letters(), [])

    def test_the_deadline_of_a_call_cancels_nothing_but_a_timeout_does(self):
        callee = [["one", [["sleep", 2_000]], CATCH], ["note"], ["note", "."], sleep(0), ["refuse", "No."]]
        self.says(["all", [["call", self.a, callee, {"within_ms": 1_000}]], CATCH], SAY)
        self.says(["one", [["call", self.b, callee]], {"timeout_ms": 1_000, **CATCH}], SAY)
        self.gets(LATE, LATE)
        self.has_notes(self.a, ".")
        self.has_notes(self.b, CANCELLED + ".")

    def test_a_timeout_keeps_the_results_that_have_arrived(self):
        members = [["call", self.a, [sleep(HOUR_MS)]], ["call", self.b, [["say", "fine"]]]]
        self.says(["all", members, {"timeout_ms": 1_000, **CATCH}], OUTCOMES, SAY)
        self.gets(LATE + ",fine")

    def test_a_member_that_has_answered_is_no_part_of_a_deadlock(self):
        calls_back = ["tell", self.b, [["call", self.a, [["say", "free"]]], SEND], {"after_ms": 1_000}]
        self.says(["tell", self.a, [["all", [["call", self.b, [calls_back]], ["sleep", 2_000]]]]])
        self.gets("free")

    def test_a_member_of_first_may_call_its_caller(self):
        calls_back = ["call", self.b, [["call", self.a, [["refuse", "No."]]]]]
        self.says(["tell", self.a, [["first", [calls_back, ["sleep", 1_000]]], SEND]])
        self.gets("1:")

    def test_delayed_tells_are_ordered_like_timers(self):
        self.says(
            ["tell", self.a, [["note", "4"], NOTES, SAY], {"after_ms": 3_000}],
            ["tell", self.a, [["note", "2"]], {"after_ms": 1_000}],
            ["tell", self.a, [["note", "1"], ["remind", "t", 2_000, [["note", "3"]]], sleep(5_000)]],
        )
        self.gets("1234")

    def test_an_interval_runs_until_it_is_cancelled_or_replaced(self):
        start = self.now()
        self.says(["every", "t", 1_000, [DUE, SAY]])
        self.assertEqual(self.times_after(start, 3_500), [1_000, 2_000, 3_000])
        self.says(["remind", "t", 100, [DUE, SAY]])
        self.assertEqual(self.times_after(start, 3_000), [3_600])
        self.says(["every", "t", 1_000, [DUE, SAY, ["cancel", "t"]]])
        self.assertEqual(self.times_after(start, 3_000), [7_500])

    def test_missed_runs_are_combined_into_one_late_run(self):
        for timer in (["every", "t", HOUR_MS, [DUE, SAY]], ["cron", "t", "@hourly", "UTC", [DUE, SAY]]):
            self.reset("conformer")
            start = self.now()
            self.says(timer, sleep(3 * HOUR_MS + 1_000))
            self.assertEqual(self.times_after(start, 5 * HOUR_MS), [HOUR_MS, 4 * HOUR_MS, 5 * HOUR_MS])

    def test_a_recurring_handler_that_waits_keeps_its_schedule(self):
        start = self.now()
        self.says(["every", "t", 1_000, [DUE, SAY, sleep(300)]])
        self.assertEqual(self.times_after(start, 3_500), [1_000, 2_000, 3_000])
        self.env.replay()

    def test_erasure_ends_the_schedules_of_a_conversation(self):
        self.says(["every", "t", 1_000, [["send_to", self.ids["bob"]]]])
        self.gets("hello", who="bob")
        self.env.erase("alice")
        self.env.wait(5_000)
        self.gets_nothing_more("bob")

    def test_cron_fields(self):
        start = "01-01T09:00"
        self.check_cron("*/20 9 * * *", "UTC", start, "01-02T09:10", "01-01T09:20", "01-01T09:40", "01-02T09:00")
        self.check_cron(
            "5,7 1-5/4 2 1 *", "UTC", start, "12-31T00:00", "01-02T01:05", "01-02T01:07", "01-02T05:05", "01-02T05:07"
        )
        self.check_cron("0 3 * jan Fri-SAT", "UTC", start, "01-12T00:00", "01-05T03:00", "01-06T03:00")
        self.check_cron("0 0 * * 7", "UTC", start, "01-08T00:00", "01-07T00:00")
        self.check_cron("0 0 3 * 0", "UTC", start, "01-08T00:00", "01-03T00:00", "01-07T00:00")
        self.check_cron("0 0 */2 * MON", "UTC", start, "01-31T00:00", "01-15T00:00", "01-29T00:00")
        self.check_cron("0 0 29 2 *", "UTC", start, "12-31T00:00", "02-29T00:00")
        self.check_cron("@daily", "Asia/Kolkata", start, "01-02T19:00", "01-01T18:30", "01-02T18:30")
        self.check_cron("@weekly", "UTC", start, "01-15T00:00", "01-07T00:00", "01-14T00:00")
        self.check_cron(
            "@monthly", "America/New_York", start, "04-02T00:00", "02-01T05:00", "03-01T05:00", "04-01T04:00"
        )
        self.check_cron("@yearly", "Asia/Tokyo", start, "12-31T23:00", "12-31T15:00")

    def test_a_fixed_hour_runs_once_when_daylight_saving_changes(self):
        """In Berlin, 02:00 becomes 03:00 on 31 March, and 03:00 becomes 02:00 on 27 October, both at 01:00 UTC."""
        spring, autumn = ("03-30T00:00", "04-01T12:00"), ("10-26T00:00", "10-28T12:00")
        self.check_cron("30 2 * * *", "Europe/Berlin", *spring, "03-30T01:30", "03-31T01:00", "04-01T00:30")
        self.check_cron("30 2 * * *", "Europe/Berlin", *autumn, "10-26T00:30", "10-27T00:30", "10-28T01:30")
        self.check_cron("0,30 2-3 31 3 *", "Europe/Berlin", *spring, "03-31T01:00", "03-31T01:30")

    def test_a_wildcard_hour_follows_the_local_clock(self):
        spring, autumn = ("03-30T22:00", "03-31T03:00"), ("10-26T22:00", "10-27T04:00")
        self.check_cron("30 */2 * * *", "Europe/Berlin", *spring, "03-30T23:30", "03-31T02:30")
        self.check_cron(
            "30 */2 * * *", "Europe/Berlin", *autumn, "10-26T22:30", "10-27T00:30", "10-27T01:30", "10-27T03:30"
        )

    def test_invalid_rules_and_short_intervals_fail_the_turn(self):
        for rule in (
            "* * * *",
            "* * * * * *",
            "60 * * * *",
            "* * 0 * *",
            "5-1 * * * *",
            "*/0 * * * *",
            "* * * * FRY",
            "@often",
        ):
            self.fails("cron", ["cron", "t", rule, "UTC", []])
        self.fails("time zone", ["cron", "t", "* * * * *", "Europe/../UTC", []])
        self.fails("interval", ["every", "t", 999, []])

    def test_a_user_queries_their_conversation(self):
        self.says(["note", "mine"], ["say", "noted"], sleep(HOUR_MS))
        self.gets("noted")
        self.assertRegex(self.env.query_as("alice", "run", json.dumps([NOTES, SAY])), "mine$")
        self.assertEqual(self.env.query_as("alice", "run", json.dumps([["has_user"], SAY])), "somebody")

    def test_an_erasure_does_not_wait_for_a_delayed_tell_and_deletes_it_unless_it_is_impersonal(self):
        later = {"after_ms": HOUR_MS}
        self.says(
            ["tell", self.a, [["note", "personal "]], later],
            ["tell", self.a, [["has_user"], ["note"]], {**later, "impersonal": True}],
            ["say", "sent"],
        )
        self.gets("sent")
        self.env.erase("alice")
        self.env.wait(HOUR_MS)
        self.has_notes(self.a, "nobody")
        self.letter("was erased", self.a)

    def test_workflows_count_once_whatever_the_order_and_the_crashes(self):
        for seed in range(1, 21):
            with self.subTest(seed=seed):
                self.reset("conformer", seed)
                notes = [["call", key, [["note", "x"], ["say", key]]] for key in (self.a, self.b)]
                loser = ["call", self.a, [["one", [["sleep", HOUR_MS]], CATCH], ["note", "c"]]]
                self.says(
                    ["all", [*notes, ["sleep", 10]]],
                    SAY,
                    ["first", [loser, ["sleep", 10]]],
                    SAY,
                    ["tell", self.b, [["note", "y"], SAY], {"after_ms": 10}],
                )
                self.gets(f"{self.a},{self.b},", "1:", "")
                self.has_notes(self.a, "xc")
                self.has_notes(self.b, "xy")
                self.assertEqual(self.env.letters(), [])
                self.env.replay()
