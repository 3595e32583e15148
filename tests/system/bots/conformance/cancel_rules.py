"""The rules of cancellation."""
from tests.system.bots.conformance.scenario import (
    CANCELLED,
    CATCH,
    GATE,
    HOUR_MS,
    LONG_SLEEP,
    OUTCOMES,
    SAY,
    SEND,
    UNTIL_CANCELLED,
    Scenario,
    refusal,
)

SLEEPS = [["send", "waiting"], ["one", [LONG_SLEEP]], ["note", "unreached"]]


class CancelRules(Scenario):
    def test_a_cancelled_handler_compensates_with_further_waits(self):
        compensation = [SEND, ["one", [["sleep", 1]]], ["call", self.b, [["say", "undone"]]], SEND]
        self.says(["tell", self.a, [*UNTIL_CANCELLED, *compensation]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED, "undone")
        self.env.replay("box/" + self.a)

    def test_a_cancellation_that_is_not_caught_refuses_the_input(self):
        self.says(["tell", self.a, [["note", "kept"], *SLEEPS]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        self.gets(refusal("The invocation was cancelled."))
        self.has_notes(self.a, "kept")
        self.assertEqual(self.env.letters(), [])

    def test_a_cancellation_reaches_the_callees_of_the_interrupted_wait(self):
        deepest = ["call", self.c, [*UNTIL_CANCELLED, ["note"], ["one", [["sleep", 1]]], ["refuse", "Undone."]]]
        self.says(["tell", self.a, [["all", [["call", self.b, [deepest]], LONG_SLEEP], CATCH], OUTCOMES, SEND]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED)
        self.has_notes(self.c, CANCELLED)
        self.has_notes(self.b, "")
        self.assertEqual(self.env.letters(), [])
        self.env.replay("box/" + self.b)

    def test_the_answer_of_a_cancelled_invocation_makes_no_dead_letter(self):
        self.says(["tell", self.a, [["try", self.b, [*UNTIL_CANCELLED, ["say", "done anyway"]]], SEND]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED)
        self.has_notes(self.b, "")
        self.has_notes(self.a, "")
        self.assertEqual(self.env.letters(), [])

    def test_a_cancellation_removes_only_the_earlier_mail_of_its_sender(self):
        self.hold(self.a)
        self.says(["tell", self.a, [["note", "bob "]]], ["say", "sent"], who="bob")
        self.gets("sent", who="bob")
        self.says(["tell", self.a, [["note", "earlier "]]])
        self.says(
            ["tell", self.a, [["note", "before "]]],
            ["cancel_work", self.a],
            ["tell", self.a, [["note", "after"]]],
            ["say", "sent"],
        )
        self.gets("sent")
        self.open_gate()
        self.has_notes(self.a, "bob after")
        self.assertEqual(self.env.letters(), [])

    def test_a_cancellation_removes_the_delayed_tells_of_its_sender(self):
        self.says(
            ["tell", self.a, [["note", "cancelled "]], {"after_ms": 100}],
            ["tell", self.a, [["note", "never "]], {"after_ms": HOUR_MS}],
            ["cancel_work", self.a],
            ["tell", self.a, [["note", "later"], ["send", "done"]], {"after_ms": 200}],
        )
        self.gets("done")
        self.has_notes(self.a, "later")

    def test_a_running_turn_is_not_interrupted_but_its_next_wait_is(self):
        self.says(["tell", self.a, [GATE, ["note", "shipped"], *UNTIL_CANCELLED, SEND]])
        self.waits_at_gate()
        self.says(["cancel_work", self.a], ["say", "sent"])
        self.gets("sent")
        self.open_gate()
        self.gets("waiting", CANCELLED)
        self.has_notes(self.a, "shipped")

    def test_a_second_cancellation_does_not_interrupt_the_compensation(self):
        self.says(["tell", self.a, [*UNTIL_CANCELLED, ["try", self.b, [GATE, ["say", "undone"]]], SEND]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        self.waits_at_gate()
        self.says(["cancel_work", self.a], ["say", "sent"])
        self.gets("sent")
        self.open_gate()
        self.gets("undone")

    def test_nobody_cancels_the_work_of_another_sender_or_work_that_is_sent_later(self):
        self.says(["cancel_work", self.a], ["tell", self.a, [["try", self.b, [GATE, ["say", "done"]]], SEND]])
        self.waits_at_gate()
        self.says(["cancel_work", self.a], ["cancel_work", self.b], ["say", "sent"], who="bob")
        self.gets("sent", who="bob")
        self.open_gate()
        self.gets("done")

    def test_work_in_another_bot_is_cancelled(self):
        partner = {"kind": "partner/box"}
        announces = ["tell", self.c, [["send", "sent"]], {"kind": "conformer/box"}]
        self.says(["tell", self.a, [["call", self.b, [announces, ["one", [LONG_SLEEP]]], partner]]])
        self.gets("sent")
        self.says(["cancel_work", self.a], ["call", self.b, [["say", "free"]], partner], SAY)
        self.gets_in_any_order(refusal("The invocation was cancelled."), "free")

    def test_a_retry_resumes_a_handler_that_has_failed_after_its_cancellation(self):
        self.says(["tell", self.a, [*UNTIL_CANCELLED, ["only", "1", ["fail", "bug"]], SEND]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        letter = self.letter("bug", self.a)
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets(CANCELLED)
        self.has_no_letters()

    def test_the_operator_cancels_a_conversation_any_number_of_times(self):
        self.says(*UNTIL_CANCELLED, SAY, *UNTIL_CANCELLED, SAY)
        for _ in range(2):
            self.gets("waiting")
            self.env.cancel(self.alice)
            self.gets(CANCELLED)
        self.says(["one", [["sleep", 1]]], ["say", "unaffected"])
        self.gets("unaffected")
        self.env.replay(self.alice)

    def test_the_operator_cancels_an_invocation_that_has_nobody_to_tell(self):
        announces = ["send_to", self.ids["alice"]]
        self.says(["tell", self.a, [["remind", "t", 1, [announces, ["one", [LONG_SLEEP]], ["note", "unreached"]]]]])
        self.gets("hello")
        self.env.cancel("box/" + self.a)
        self.has_notes(self.a, "")
        self.assertEqual(self.env.letters(), [])
