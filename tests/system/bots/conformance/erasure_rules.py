"""The rules of erasure, and of other inputs that change while a handler waits."""
from tests.system.bots.conformance.scenario import (
    CATCH,
    GATE,
    IMPERSONAL,
    LIST,
    LONG_SLEEP,
    SAY,
    UNTIL_CANCELLED,
    Scenario,
)

DEADLINE_MS = 60_000


class ErasureDeadlineRules(Scenario):
    """These wait for the deadline of an erasure, so they need virtual time."""

    def test_erased_mail_becomes_a_dead_letter_and_impersonal_mail_is_delivered(self):
        self.hold(self.a)
        self.says(
            ["tell", self.a, [["note", "personal "]]],
            ["tell", self.a, [["has_user"], ["note"], ["say", "to nobody"]], IMPERSONAL],
            ["say", "sent"],
        )
        self.gets("sent")
        self.env.erase("alice")
        self.env.wait(DEADLINE_MS)
        self.open_gate()
        self.has_notes(self.a, "nobody")
        self.letter("was erased", self.a)
        self.assertEqual(len(self.env.letters()), 1)

    def test_the_deadline_treats_a_delayed_tell_as_pending_mail(self):
        self.hold(self.a)
        self.says(
            ["tell", self.a, [["note", "personal "]], {"after_ms": 200}],
            ["tell", self.a, [["has_user"], ["note"], ["send_to", self.ids["bob"]]], {"after_ms": 300, **IMPERSONAL}],
            ["say", "sent"],
        )
        self.gets("sent")
        self.env.erase("alice")
        self.env.wait(DEADLINE_MS)
        self.open_gate()
        self.gets("hello", who="bob")
        self.has_notes(self.a, "nobody")
        self.letter("was erased", self.a)

    def test_the_deadline_deletes_the_rows_and_the_journal_of_a_compensation_that_takes_too_long(self):
        self.says(
            ["tell", self.a, [["put", "k", "private"], *UNTIL_CANCELLED, ["one", [LONG_SLEEP]], ["note", "woke"]]]
        )
        self.gets("waiting")
        self.env.erase("alice")
        self.env.wait(DEADLINE_MS - 1_000)
        self.assertEqual(self.env.letters(), [])
        self.letter("journal", self.a)
        self.has_notes(self.a, "")
        self.says(["call", self.a, [LIST, SAY]], SAY, who="bob")
        self.gets("", who="bob")
        self.assertEqual(len(self.env.letters()), 1)


class ErasureRules(Scenario):
    def test_mail_that_waits_is_handled_before_its_person_is_erased(self):
        self.hold(self.a)
        self.says(["tell", self.a, [["note", "personal"]]], ["say", "sent"])
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "personal")
        self.assertEqual(self.env.letters(), [])

    def test_an_erasure_cancels_a_wait_and_lets_the_handler_compensate(self):
        undo = [["call", self.b, [["note", "called "]]], ["tell", self.b, [["note", "told"]]]]
        self.says(["tell", self.a, [*UNTIL_CANCELLED, *undo, ["note", "done"]]])
        self.gets("waiting")
        self.env.erase("alice")
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "called told")
        self.assertEqual(self.env.letters(), [])

    def test_work_that_a_timer_starts_is_cancelled_with_the_person_whom_its_mail_names(self):
        work = ["tell", self.b, [*UNTIL_CANCELLED, ["note", "cancelled"]], {"about": self.ids["alice"]}]
        self.says(["tell", self.a, [["remind", "t", 1, [work]]]], who="bob")
        self.gets("waiting")
        self.env.erase("alice")
        self.has_notes(self.b, "cancelled")
        self.assertEqual(self.env.letters(), [])

    def test_a_handler_that_does_not_compensate_for_an_erasure_leaves_a_report(self):
        self.says(["tell", self.a, [["note", "held"], ["send", "waiting"], ["one", [LONG_SLEEP]], ["note", " woke"]]])
        self.gets("waiting")
        self.env.erase("alice")
        self.letter("did not compensate", self.a)
        self.has_notes(self.a, "held")
        self.assertEqual(len(self.env.letters()), 1)

    def test_a_callee_is_cancelled_through_its_caller_and_the_report_of_a_conversation_names_nobody(self):
        self.says(["call", self.a, [*UNTIL_CANCELLED, ["call", self.b, [["note", "undone"]]], ["note", "done"]]])
        self.gets("waiting")
        self.env.erase("alice")
        self.letter("a person was erased")
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "undone")
        self.assertEqual(len(self.env.letters()), 1)
        self.assertNotIn(self.ids["alice"], str(self.env.letters()))

    def test_an_erasure_does_not_cancel_the_callee_of_a_compensation(self):
        undo = ["call", self.b, [["send", "undoing"], ["call", self.c, []], ["note", "undone"]]]
        self.hold(self.c)
        self.says(["tell", self.a, [["one", [["call", self.a + "x", [["refuse", "no"]]]], CATCH], undo]])
        self.gets("undoing")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.b, "undone")
        self.assertEqual(self.env.letters(), [])

    def test_an_impersonal_invocation_survives_the_erasure_of_its_person(self):
        self.hold(self.b)
        transfer = [
            ["send", "sent"],
            ["call", self.b, [["note", "debit "]], IMPERSONAL],
            ["call", self.b, [["note", "credit"]], IMPERSONAL],
            ["note", "done"],
        ]
        self.says(["tell", self.a, transfer, IMPERSONAL])
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "debit credit")
        self.assertEqual(self.env.letters(), [])

    def test_the_cancellation_of_an_erasure_spares_an_impersonal_callee(self):
        self.hold(self.b)
        transfer = [["send", "sent"], ["call", self.b, [["note", "debit"]], IMPERSONAL], ["note", "done"]]
        self.says(["tell", self.c, [["call", self.a, transfer, IMPERSONAL]]])
        self.gets("sent")
        self.env.erase("alice")
        self.letter("did not compensate", self.c)
        self.open_gate()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "debit")

    def test_a_handler_that_has_read_the_rows_of_an_erased_person_continues(self):
        self.says(["call", self.a, [["put", "k", "private"]]], ["say", "stored"])
        self.gets("stored")
        self.says(["call", self.a, [LIST, ["call", self.b, [GATE]], LIST, SAY]], SAY, who="bob")
        self.waits_at_gate()
        self.env.erase("alice")
        self.open_gate()
        self.gets("", who="bob")

    def test_a_handler_that_has_sent_the_rows_of_an_erased_person_fails_visibly(self):
        self.says(["call", self.a, [["put", "k", "private"]]], ["say", "stored"])
        self.gets("stored")
        self.says(["call", self.a, [LIST, ["tell_last", self.b], ["call", self.b, [GATE]]]], who="bob")
        self.waits_at_gate()
        self.env.erase("alice")
        self.open_gate()
        self.letter("rows that it read were erased", self.a)

    def test_a_handler_whose_full_page_has_lost_rows_to_an_erasure_fails_visibly(self):
        self.says(["call", self.a, [["put", 1, "private"], ["put", 2, "private"]]], ["say", "stored"])
        self.gets("stored")
        self.says(["call", self.a, [["after", 0, 1], ["call", self.b, [GATE]]]], who="bob")
        self.waits_at_gate()
        self.env.erase("alice")
        self.open_gate()
        self.letter("rows that it read were erased", self.a)

    def test_a_handler_that_has_sent_a_setting_resumes_only_with_the_same_value(self):
        self.env.configure(self.a, "five")
        self.says(
            ["call", self.a, [["setting", self.a], ["tell_last", self.b], ["call", self.b, [GATE]], ["note", "done"]]]
        )
        self.waits_at_gate()
        self.env.configure(self.a, "nine")
        self.open_gate()
        letter = self.letter("set it back", self.a)
        self.env.configure(self.a, "five")
        self.env.retry(letter)
        self.has_no_letters()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "five")
