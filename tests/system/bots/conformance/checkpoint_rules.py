"""The rules for a turn that has acted outside of Signet."""
import json

from tests.system.bots.conformance.scenario import (
    CANCELLED,
    CATCH,
    COULD_NOT,
    FORCE,
    GATE,
    HOUR_MS,
    LATE,
    LONG_SLEEP,
    NOTES,
    PAY,
    SAY,
    SEND,
    Scenario,
    refusal,
)

ABORTED = "an operator cancelled this turn"
BUG = ["only", "1", ["fail", "bug"]]


class CheckpointRules(Scenario):
    def retry_on_repaired_release(self):
        letter = self.letter("bug")
        self.env.wait(50)
        self.env.deploy("2")
        self.env.retry(letter)

    def waits_in_outage(self):
        """The second request proves that the first failure is in the log."""
        self.until("a retry", lambda: len(self.requests("gate")) > 1)

    def test_a_retry_keeps_the_time_and_the_random_numbers(self):
        self.says(["draw"], SAY, ["effect", "code"], SAY, ["now"], SAY, ["effect", "time"], SAY, BUG)
        self.gets_apology()
        self.retry_on_repaired_release()
        for _ in range(2):
            self.gets("made by 1" + self.next_message())

    def test_a_retry_keeps_only_the_query_answers_on_which_the_turn_has_acted(self):
        query = ["query", self.a, [NOTES, SAY]]
        self.says(["call", self.a, [["note", "old"]]], query, SAY, PAY, query, SAY, BUG)
        self.gets_apology()
        self.says(["call", self.a, [["note", " new"]]], ["say", "changed"], who="bob")
        self.gets("changed", who="bob")
        self.retry_on_repaired_release()
        self.gets("old", "old new")

    def test_a_retry_neither_needs_nor_sees_the_results_of_the_dead_letter_handler(self):
        alert = json.dumps([["http", "charge", "POST", "ok", "bug"], ["effect", "mail"]])
        self.says(["effect", "first"], ["only", "1", ["fail", alert]], ["effect", "mail"], SAY)
        self.gets_apology()
        self.env.retry(self.letter("bug"))
        self.gets_apology()
        self.retry_on_repaired_release()
        self.gets("made by 2made by 1")
        self.assertEqual(len(self.requests("ok")), 1)

    def test_the_dead_letter_handler_shares_no_key_or_result_with_the_handler(self):
        alert = json.dumps([["http", "pay", "PUT", "ok", "bug"], SAY])
        self.says(PAY, ["fail", alert])
        self.letter("bug")
        self.assertEqual([method for method, _, _ in self.requests("ok")], ["POST", "PUT"])
        self.assertEqual(len({key for _, _, key in self.requests("ok")}), 2)

    def test_each_answer_to_a_question_has_its_own_keys(self):
        self.says(["ask"], PAY, ["refuse", "no"])
        self.gets("Text?")
        for _ in range(3):
            self.env.send("alice", "yes", "text")
            self.gets(refusal("no"))
        self.assertEqual(len(set(self.requests("ok"))), 3)

    def test_a_request_that_differs_between_runs_fails_without_a_repeat(self):
        self.fails("the request differs from the one that was sent", ["catch", ["unstable_http"]], GATE)
        self.assertEqual((len(self.requests("ok")), self.requests("gate")), (1, []))

    def test_an_operator_cancels_a_failing_turn_and_can_retry_it(self):
        self.says(["try", self.a, [PAY, GATE, ["send", "shipped"]]], SAY)
        self.waits_in_outage()
        self.env.cancel("box/" + self.a)
        self.gets("failed: " + COULD_NOT)
        self.has_notes(self.a, "")
        self.open_gate()
        self.env.retry(self.letter(ABORTED), FORCE)
        self.gets("shipped")
        self.assertEqual(len(self.requests("ok")), 1)

    def test_the_first_cancellation_after_a_wait_lets_the_handler_compensate(self):
        self.says(["tell", self.a, [["call", self.b, []], GATE, ["one", [LONG_SLEEP], CATCH], SEND]])
        self.waits_in_outage()
        self.env.cancel("box/" + self.a)
        self.open_gate()
        self.gets(CANCELLED)

    def test_the_second_cancellation_after_a_wait_gives_up_the_turn(self):
        self.says(["tell", self.a, [["call", self.b, []], GATE]])
        self.waits_in_outage()
        for _ in range(2):
            self.env.cancel("box/" + self.a)
        self.letter(ABORTED)
        self.has_notes(self.a, "")


class CheckpointClockRules(CheckpointRules):
    def test_the_deadlines_of_a_wait_count_from_the_end_of_a_retried_turn(self):
        members = [
            ["sleep", 60_000],
            ["call", self.a, [["one", [["sleep", 120_000]]], ["send", "called"]], {"within_ms": 180_000}],
            LONG_SLEEP,
        ]
        self.says(PAY, BUG, ["all", members, {**CATCH, "timeout_ms": 240_000}], SAY)
        self.gets_apology()
        self.env.wait(2 * HOUR_MS)
        self.retry_on_repaired_release()
        self.env.wait(239_000)
        self.assertEqual(self.env.take("alice"), ["called"])
        self.env.wait(2_000)
        self.assertEqual(self.env.take("alice"), [LATE])
