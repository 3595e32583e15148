"""The rules of signals. Texts are the signals here, and typed mail is the other work of an actor."""
from tests.system.bots.conformance.scenario import (
    CANCELLED,
    CATCH,
    IMPERSONAL,
    LATE,
    LONG_SLEEP,
    OUTCOMES,
    SAY,
    SEND,
    TYPED,
    Scenario,
    refusal,
)

SIGNAL = ["signal", "text"]
NEXT = ["one", [SIGNAL], CATCH]
REJECTS_ONE, FROM = ["reject", "1"], ["signal_from"]


class SignalRules(Scenario):
    def starts(self, *script):
        self.says(["tell", self.a, [["send", "begun"], *script], TYPED])
        self.gets("begun")

    def test_signals_overtake_other_mail_which_keeps_its_order(self):
        self.starts(NEXT, SEND, NEXT, SEND)
        other = [["tell", self.a, [["note", str(number % 10)]], TYPED] for number in range(140)]
        self.says(*other[:70], ["tell", self.a, 1], *other[70:], ["tell", self.a, 2])
        self.gets("1", "2")
        self.has_notes(self.a, "0123456789" * 14)
        self.env.replay(f"box/{self.a}")

    def test_a_signal_that_arrived_earlier_counts_and_one_too_many_goes_to_its_handler(self):
        script = [["one", [["sleep", 20]]], ["one", [SIGNAL], {"timeout_ms": 0}], SEND]
        self.says(["tell", self.a, script], ["tell", self.a, 1], ["tell", self.a, [["send", "handled"]]])
        self.gets("1", "handled")

    def test_signals_are_members_of_groups_and_timeouts(self):
        timed = ["all", [SIGNAL, SIGNAL], {**CATCH, "timeout_ms": 50}]
        self.starts(
            ["all", [SIGNAL, ["sleep", 1], SIGNAL]], SEND, ["first", [LONG_SLEEP, SIGNAL]], SEND, timed, OUTCOMES, SEND
        )
        self.says(*(["tell", self.a, number] for number in range(1, 5)))
        self.gets("1,,2", "1:3", "4," + LATE)

    def test_a_call_is_a_signal_and_gets_an_empty_answer(self):
        self.starts(NEXT, ["note"])
        self.says(["call", self.a, 7], SAY)
        self.gets("")
        self.has_notes(self.a, "7")
        self.env.replay(f"box/{self.a}")

    def test_a_signal_names_its_sender_and_the_person_behind_it(self):
        self.starts(*[NEXT, FROM, SEND] * 3)
        bob = self.ids["bob"]
        for tell, sender in (
            (["tell", self.a, 1], "user/" + bob),
            (["tell", self.b, [["call", self.a, 1]]], "box/" + self.b),
            (
                ["tell", self.b, [["tell", self.a, 1, {"kind": "conformer/box"}]], {"kind": "partner/box"}],
                "partner/box/" + self.b,
            ),
        ):
            self.says(tell, who="bob")
            self.gets(f"{bob} {sender}")

    def test_the_reply_to_a_signal_goes_to_its_caller_or_to_the_person_who_has_told(self):
        replies = [NEXT, ["signal_reply"]]
        self.says(["call", self.a, [["send", "begun"], *replies * 2, ["say_typed", "to the first caller"]], TYPED], SAY)
        self.gets("begun")
        self.says(["call", self.a, 1], SAY, ["tell", self.a, 2], who="bob")
        self.gets("1", "2", who="bob")
        self.gets("to the first caller")
        self.env.replay(f"box/{self.a}")

    def test_a_call_that_is_a_signal_is_answered_once_and_before_the_next_wait(self):
        again = [["catch", ["signal_reply", "again"]], SEND]
        self.starts(NEXT, ["signal_reply", "once"], *again, NEXT, ["one", [["sleep", 1]]], *again)
        self.says(["call", self.a, 1], SAY, ["call", self.a, 2], SAY, who="bob")
        self.gets("once", "", who="bob")
        for _ in range(2):
            self.assertIn("this signal has had its answer", self.next_message())

    def test_a_refused_signal_rolls_back_its_turn_and_is_awaited_again_without_any_undo(self):
        undos = [["undo", [["tell", self.b, [["note", "told"]]]]], ["undo", [["call", self.b, [["note", "called"]]]]]]
        self.starts(*undos, NEXT, ["note"], ["signal_reply", "taken"], REJECTS_ONE, SEND)
        self.says(["try", self.a, 1], SAY, ["tell", self.a, 1], who="bob")
        self.gets("failed: Not that.", refusal("Not that."), who="bob")
        self.says(["call", self.a, 2], SAY, who="bob")
        self.gets("taken", who="bob")
        self.gets("2")
        self.has_notes(self.a, "2")
        self.has_notes(self.b, "")
        self.assertEqual(self.env.letters(), [])
        self.env.replay(f"box/{self.a}")

    def test_a_refused_signal_leaves_the_other_members_and_the_timeout_of_its_wait(self):
        gate = ["run", "gate", ["required_setting", self.a]]
        rival = ["call", self.b, [["one", [gate]], SAY]]
        timed = ["one", [SIGNAL], {**CATCH, "timeout_ms": 1_500}]
        self.starts(["first", [SIGNAL, rival]], REJECTS_ONE, SEND, timed, REJECTS_ONE, SEND)
        self.says(["try", self.a, 1], SAY, who="bob")
        self.gets("failed: Not that.", who="bob")
        self.env.configure(self.a, "open")
        self.gets("1:open")
        self.says(["tell", self.a, 1], who="bob")
        self.gets(refusal("Not that."), who="bob")
        self.gets(LATE)

    def test_a_refusal_after_several_signals_ends_the_handler(self):
        self.starts(["all", [SIGNAL, SIGNAL]], ["note"], REJECTS_ONE)
        self.says(["tell", self.a, 2], ["tell", self.a, 1], who="bob")
        self.gets(refusal("Not that."))
        self.has_notes(self.a, "2,1")

    def test_a_delayed_tell_is_a_signal_when_it_is_due(self):
        self.says(["tell", self.a, 3, {"after_ms": 3_600_000}])
        self.starts(NEXT, SEND, NEXT, SEND)
        self.says(["tell", self.a, [], TYPED], ["tell", self.a, 1, {"after_ms": 1_500}], ["tell", self.a, 2])
        self.gets("2", "1")
        self.env.replay(f"box/{self.a}")

    def test_a_cancelled_tell_is_no_signal_and_the_wait_can_be_cancelled(self):
        self.starts(NEXT, SEND)
        self.says(["tell", self.a, 1], ["cancel_work", self.a], ["say", "sent"], who="bob")
        self.gets("sent", who="bob")
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED)

    def test_only_a_bot_to_which_the_kind_is_open_can_signal(self):
        self.says(["tell", self.a, [NEXT, SEND], {"kind": "brief"}])
        self.starts(NEXT, SEND)
        tells = [["tell", self.a, 1, {"kind": "conformer/brief"}], ["tell", self.a, 2, {"kind": "conformer/box"}]]
        self.says(["tell", self.b, tells, {"kind": "partner/box"}])
        self.gets("2")
        self.says(["tell", self.a, 3, {"kind": "brief"}])
        self.gets("3")
        self.letter("open_to")

    def test_a_dead_letter_keeps_its_signal(self):
        self.starts(NEXT, ["only", "1", ["fail", "bug"]], SEND, NEXT, ["effect", "e"], SEND)
        self.says(["tell", self.a, [["note", "x"]], TYPED], ["tell", self.a, 1], ["tell", self.a, 2])
        letter = self.letter("bug")
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("1", "made by 22")
        self.has_notes(self.a, "x")

    def test_an_erasure_cancels_a_handler_that_has_taken_a_personal_signal_of_that_person(self):
        self.says(*(["tell", key, [NEXT, SEND, NEXT, SEND]] for key in (self.a, self.b)), ["say", "begun"])
        self.gets("begun")
        self.says(["tell", self.a, 1], ["tell", self.b, 2, IMPERSONAL], who="bob")
        self.gets_in_any_order("1", "2")
        self.env.erase("bob")
        self.gets(CANCELLED)
        self.says(["tell", self.b, 3])
        self.gets("3")

    def test_a_conversation_cannot_wait_for_a_signal(self):
        self.fails("only an actor receives signals", NEXT)
