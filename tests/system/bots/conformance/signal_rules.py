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
)

SIGNAL = ["signal", "text"]
NEXT = ["one", [SIGNAL], CATCH]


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

    def test_an_erasure_of_the_sender_deletes_a_recorded_signal_unless_it_is_impersonal(self):
        self.says(*(["tell", key, [NEXT, SEND, NEXT, SEND]] for key in (self.a, self.b)), ["say", "begun"])
        self.gets("begun")
        self.says(["tell", self.a, 1], ["tell", self.b, 2, IMPERSONAL], who="bob")
        self.gets_in_any_order("1", "2")
        self.env.erase("bob")
        self.letter("the journal of this handler was deleted", self.a)
        self.says(["tell", self.b, 3])
        self.gets("3")

    def test_a_conversation_cannot_wait_for_a_signal(self):
        self.fails("only an actor receives signals", NEXT)
