"""The rules of actors: tells, calls, tables and deadlines."""
from tests.system.bots.conformance.scenario import (
    BRIEF,
    COULD_NOT,
    GATE,
    LIST,
    NOTES,
    PAY,
    SAY,
    TYPED,
    Scenario,
    refusal,
)


class ActorRules(Scenario):
    def test_tells_and_calls_count_once_in_the_order_in_which_they_were_sent(self):
        self.says(
            ["tell", self.a, [["note", "1"]]],
            ["tell", self.a, [["note", "2"], ["say", "to the person"]]],
            ["call", self.a, [["note", "3"], ["call", self.b, [["say", "deep"]]], ["note"], NOTES, SAY]],
            SAY,
            ["call", self.b, []],
            SAY,
        )
        self.gets("to the person", "123deep", "")
        self.env.replay()

    def test_tables_are_ordered_and_belong_to_one_actor(self):
        self.says(
            ["call", self.a, [["put", "y", "2"], ["put", "x", "1"], ["put", "z", "3"]]],
            ["call", self.a, [["delete", "z"], LIST, SAY]],
            SAY,
            ["call", self.b, [LIST, SAY]],
            SAY,
        )
        self.gets("x=1 y=2 ", "")

    def test_a_key_of_more_than_one_line_is_refused_to_the_user(self):
        self.says(["tell", "one\ntwo", []])
        self.gets(refusal("A name must be one line of at most 128 bytes."))

    def test_a_caller_handles_nothing_else_until_the_answer(self):
        self.says(["call", self.a, [GATE]], ["say", "answered"])
        self.says(["say", "next"])
        self.waits_at_gate()
        self.open_gate()
        self.gets("answered", "next")

    def test_a_refused_call_throws_and_what_came_before_it_stays(self):
        self.says(
            ["try", self.a, [["refuse", "No."]]],
            SAY,
            ["note", "kept"],
            ["call", self.a, [["refuse", "Never."]]],
            ["say", "unreached"],
        )
        self.says(NOTES, SAY)
        self.gets("failed: No.", refusal("Never."), "kept")

    def test_a_tell_that_is_given_up_stops_the_actor(self):
        self.says(["tell", self.a, [["fail", "bug"]]], ["tell", self.a, [["say", "continued"]]])
        letter = self.letter("bug", self.a)
        self.gets_nothing_more()
        self.env.drop(letter)
        self.gets("continued")

    def test_a_call_that_would_deadlock_throws_in_the_caller(self):
        self.says(["call", self.a, [["call", self.b, [["try", self.a, []], SAY]], SAY]], SAY)
        self.gets(f"failed: This call would deadlock: box/{self.b} calls box/{self.a} calls box/{self.b}")
        self.assertEqual(self.env.letters(), [])
        self.env.replay()

    def test_a_handler_waits_hundreds_of_times_and_keeps_a_large_state(self):
        self.says(
            ["fill", 30_000],
            ["note"],
            ["repeat", 150, ["call", self.a, [["note", "."]]]],
            ["note", "y"],
            ["say", "done"],
        )
        self.gets("done")
        self.has_notes(self.a, "." * 150)

    def test_a_call_that_has_not_begun_by_its_deadline_never_counts(self):
        self.says(["tell", self.a, [GATE]], ["try", self.a, [["note", "x"]], {"within_ms": 300}], SAY)
        self.gets("late: There was no answer in time.")
        self.open_gate()
        self.has_notes(self.a, "")
        self.assertEqual(self.env.letters(), [])

    def test_a_callee_that_has_begun_finishes_and_the_operator_sees_its_late_answer(self):
        self.says(["try", self.a, [PAY, GATE, ["note", "shipped"]], {"within_ms": 2_000}], SAY)
        self.gets("late: There was no answer in time.")
        self.open_gate()
        self.has_notes(self.a, "shipped")
        self.env.retry(self.letter("after the caller's deadline"))
        self.env.wait(1_000)
        self.letter("after the caller's deadline")
        self.assertEqual(len(self.requests("ok")), 1)
        self.gets_nothing_more()
        self.env.replay()

    def test_a_call_carries_objects_in_both_directions(self):
        self.says(["call", self.a, [["say_typed", "ä\n"]], TYPED], SAY)
        self.gets("ä\n")

    def test_a_key_is_a_text_a_number_or_several(self):
        for key, encoded in (
            (self.a, self.a),
            (7, f"{7:020}"),
            (-1, f"-{2**64 - 1}"),
            ([self.a, 2], f"{self.a}\t{2:020}"),
        ):
            self.says(["call", key, [["key"], SAY]], SAY)
            self.gets(encoded)

    def test_rows_are_read_by_key_range_and_prefix_in_the_order_of_their_keys(self):
        keys = [10, -20, 9, -3, ["day", 10], ["day", 9], ["days", 1]]
        self.says(["call", self.a, [["put", key, str(number)] for number, key in enumerate(keys)]])
        for read, found in (
            (["find", 9], "2"),
            (["find", 8], "none"),
            (["range", -20, 10], "1 3 2 "),
            (["after", -20, 2], "3 2 "),
            (["under", ["day"]], "5 4 "),
        ):
            self.says(["call", self.a, [read, SAY]], SAY)
            self.gets(found)
        self.says(["call", self.a, [["put", 0, "new"], ["delete", 9], ["range", -3, 11], SAY]], SAY)
        self.gets("3 new 0 ")

    def test_after_a_tell_a_refusal_goes_to_the_person(self):
        self.says(["tell", self.a, [["note", "x"], ["refuse", "No."]]])
        self.gets(refusal("No."))
        self.has_notes(self.a, "")

    def test_the_timer_of_an_actor_has_no_person(self):
        self.says(["tell", self.a, [["remind", "t", 1, [["say", "to whom?"]]]]])
        self.letter("no person is behind this turn", self.a)

    def test_a_call_has_one_answer(self):
        self.says(["try", self.a, [["say", "one"], ["say", "two"]]], SAY)
        self.env.drop(self.letter("a call has one answer", self.a))
        self.gets("failed: " + COULD_NOT)

    def test_an_actor_that_skips_dead_letters_continues_after_a_tell(self):
        self.says(["tell", self.a, [["fail", "bug"]], BRIEF], ["tell", self.a, [["say", "continued"]], BRIEF])
        self.gets("continued")
        self.letter("bug", self.a)

    def test_writing_to_the_state_from_before_an_await_fails_the_turn(self):
        self.fails(
            "was written to after it", ["note", "x"], ["hold_state"], ["call", self.a, []], ["write_held_state", "y"]
        )
        self.says(NOTES, SAY)
        self.gets("x")

    def test_an_open_kind_of_another_bot_is_told_and_called_for_the_same_person(self):
        partner = {"kind": "partner/box"}
        self.says(["tell", self.a, [["has_user"], ["note"]], partner], ["call", self.a, [NOTES, SAY], partner], SAY)
        self.gets("somebody")
        self.has_notes(self.a, "")
        self.env.replay()

    def test_a_kind_that_is_not_open_refuses_another_bot_and_continues(self):
        self.says(
            [
                "call",
                self.a,
                [["try", self.b, [["note", "x"]], {"kind": "conformer/brief"}], SAY],
                {"kind": "partner/box"},
            ],
            SAY,
            ["call", self.b, [NOTES, SAY], BRIEF],
            SAY,
        )
        self.gets("failed: This actor is not open to your bot.", "")
        self.letter("open_to", self.b)

    def test_mail_to_an_unknown_bot_or_kind_fails_the_turn(self):
        self.fails("there is no bot nobody", ["tell", self.a, [], {"kind": "nobody/box"}])
        self.fails('bot partner has no actor_kind("brief")', ["tell", self.a, [], {"kind": "partner/brief"}])

    def test_a_cycle_through_another_bot_throws_in_the_caller(self):
        back = [["try", self.a, [], {"kind": "conformer/box"}], SAY]
        self.says(["call", self.a, [["call", self.b, back, {"kind": "partner/box"}], SAY]], SAY)
        self.gets(f"failed: This call would deadlock: box/{self.b} calls conformer/box/{self.a} calls box/{self.b}")

    def test_a_text_of_twenty_digits_is_a_table_key(self):
        first, second = "01234567890123456789", "11234567890123456789"
        self.says(["put", second, "b"], ["put", first, "a"])
        self.says(["find", first], SAY, ["list"], SAY, ["delete", first], ["find", first], SAY)
        self.gets("a", f"{first}=a {second}=b ", "none")
