"""The rules of groups, sleeps, timeouts and parallel requests."""
from tests.system.bots.conformance.scenario import (
    CANCELLED,
    CATCH,
    COULD_NOT,
    GATE,
    IMPERSONAL,
    LATE,
    LONG_SLEEP,
    NOTES,
    OUTCOMES,
    RELEASE,
    SAY,
    SEND,
    UNTIL_CANCELLED,
    Scenario,
    refusal,
)

AT_GATE, PAYMENT = ["ship", "POST", "gate", ""], ["pay", "POST", "ok", "5"]


def answering(key, text, *before):
    return ["call", key, [*before, ["say", text]]]


class WaitRules(Scenario):
    def test_all_gives_the_results_in_the_order_of_its_arguments(self):
        members = [answering(self.a, "one", ["one", [["sleep", 50]]]), ["sleep", 1], answering(self.b, "two")]
        self.says(["all", [*members, answering(self.b, "three")]], SAY, OUTCOMES, SAY, ["all", []], SAY)
        self.gets("one,,two,three", "one,two,three", "")
        self.env.replay(self.alice)

    def test_ten_calls_of_a_group_are_under_way_at_once(self):
        calls = [["call", f"{self.b}{number}", [["send", "waiting"], ["one", [LONG_SLEEP]]]] for number in range(10)]
        self.says(["tell", self.a, [["all", calls, CATCH], SEND]])
        self.gets(*["waiting"] * 10)
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED)

    def test_all_waits_for_every_member_and_throws_the_first_failure_in_argument_order(self):
        slow = ["call", self.a, [["one", [["sleep", 50]]], ["refuse", "One."]]]
        members = [slow, ["call", self.b, [["refuse", "Two."]]], answering(self.c, "fine")]
        self.says(["all", members, CATCH], SAY, OUTCOMES, SAY, ["all", members], ["say", "unreached"])
        self.gets("failed: One.", "failed: One.,failed: Two.,fine", refusal("One."))

    def test_a_member_keeps_its_answer_if_the_callee_fails_afterwards(self):
        failing = ["call", self.a, [["say", "paid"], ["one", [["sleep", 1]]], ["fail", "bug"]]]
        self.says(["all", [failing, answering(self.b, "shipped", GATE)], CATCH], SAY)
        self.letter("bug", self.a)
        self.open_gate()
        self.gets("paid,shipped")

    def test_a_member_misses_its_own_deadline_while_the_others_are_answered(self):
        self.hold(self.a)
        members = [["call", self.a, [["note", "x"]], {"within_ms": 100}], answering(self.b, "fine")]
        self.says(["all", members, CATCH], SAY, OUTCOMES, SAY)
        self.gets(LATE, LATE + ",fine")
        self.open_gate()
        self.has_notes(self.a, "")

    def test_first_cancels_the_other_calls_and_discards_their_answers(self):
        loser = answering(self.a, "unwanted", *UNTIL_CANCELLED, ["note"])
        self.says(["first", [loser, answering(self.b, "won", GATE), LONG_SLEEP]], SAY, OUTCOMES, SAY)
        self.gets("waiting")
        self.open_gate()
        self.gets("1:won", LATE + ",won")
        self.has_notes(self.a, CANCELLED)
        self.gets_nothing_more()
        self.assertEqual(self.env.letters(), [])
        self.env.replay(self.alice)

    def test_first_throws_if_the_first_member_to_end_has_failed(self):
        self.says(["first", [["call", self.a, [["one", [LONG_SLEEP]]]], ["call", self.b, [["refuse", "No."]]]]])
        self.gets(refusal("No."))
        self.has_notes(self.a, "")  # the cancellation is sent although the handler has refused

    def test_of_members_that_end_at_once_the_lowest_index_wins_and_beats_the_timeout(self):
        self.says(["first", [LONG_SLEEP, ["sleep", 50], ["sleep", 50]], {"timeout_ms": 50}], SAY)
        self.gets("1:")

    def test_a_sleeping_actor_handles_nothing_else(self):
        self.says(
            ["tell", self.a, [["note", "1"], ["one", [["sleep", 100]]], ["note", "2"], ["one", [["sleep", 0]]]]],
            ["call", self.a, [["note", "3"], NOTES, SAY]],
            SAY,
        )
        self.gets("123")

    def test_a_timeout_gives_the_result_or_throws_late(self):
        self.says(
            ["one", [answering(self.a, "in time")], {"timeout_ms": 600_000}],
            SAY,
            ["one", [LONG_SLEEP], {"timeout_ms": 50, **CATCH}],
            SAY,
            ["first", [LONG_SLEEP, LONG_SLEEP], {"timeout_ms": 50}],
        )
        self.gets("in time", LATE, refusal("There was no answer in time."))
        self.env.replay(self.alice)

    def test_a_timeout_cancels_the_calls_that_have_not_ended(self):
        self.hold(self.a)
        members = [["call", self.a, [["note", "x"]]], ["call", self.b, [["one", [LONG_SLEEP]]]]]
        self.says(["tell", self.a, [["note", "told"]]], ["all", members, {"timeout_ms": 100, **CATCH}], OUTCOMES, SAY)
        self.gets(f"{LATE},{LATE}")
        self.open_gate()
        self.has_notes(self.a, "told")
        self.has_notes(self.b, "")
        self.assertEqual(self.env.letters(), [])

    def test_each_call_of_a_group_that_would_deadlock_fails_by_itself(self):
        members = [["call", self.a, []], answering(self.c, "fine"), ["call", self.b, [["try", self.a, []], SAY]]]
        self.says(["call", self.a, [["all", members, CATCH], OUTCOMES, SAY]], SAY)
        a, b, deadlock = f"box/{self.a}", f"box/{self.b}", "failed: This call would deadlock:"
        self.gets(f"{deadlock} {a} calls {a},fine,{deadlock} {b} calls {a} calls {b}")

    def test_all_has_at_most_10000_members_and_first_has_1_to_100(self):
        self.says(["all", [["sleep", 1]] * 100], SAY)
        self.gets("," * 99)
        self.fails("10000", ["all", [["sleep", 1]] * 10_001])
        self.fails("100", ["first", [["sleep", 1]] * 101])
        self.fails("at least one", ["first", []])

    def test_a_group_is_not_repeated_by_a_retry_and_a_member_that_is_given_up_fails_alone(self):
        members = [
            answering(self.b, "fine", ["note", "once"]),
            ["call", self.c, [["fail", "member"]], {"kind": "brief"}],
        ]
        self.says(["tell", self.a, [["all", members, CATCH], ["only", "1", ["fail", "bug"]], OUTCOMES, SEND]])
        self.env.drop(self.letter("member", self.c))
        letter = self.letter("bug", self.a)
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("fine,failed: " + COULD_NOT)
        self.has_notes(self.b, "once")

    def test_a_release_with_another_kind_of_group_does_not_continue_an_invocation(self):
        members = [answering(self.a, "done", GATE)]
        self.says(["only", "1", ["all", members]], ["only", "2", ["first", members]], SAY)
        self.waits_at_gate()
        self.env.deploy("2")
        self.is_refused("other calls", self.env.move)
        self.open_gate()
        self.gets("done")

    def test_a_sleep_pins_its_invocation(self):
        self.says(["tell", self.a, [*UNTIL_CANCELLED, RELEASE, SEND]])
        self.gets("waiting")
        self.env.deploy("2")
        self.says(["cancel_work", self.a])
        self.gets("1")

    def test_an_erasure_cancels_a_group_but_not_its_impersonal_calls(self):
        self.hold(self.b)
        members = [["call", self.b, [["note", "kept"]], IMPERSONAL], LONG_SLEEP]
        self.says(["tell", self.a, [["send", "sent"], ["all", members], ["note", "unreached"]]])
        self.gets("sent")
        self.env.erase("alice")
        self.letter("did not compensate", self.a)
        self.open_gate()
        self.has_notes(self.b, "kept")
        self.has_notes(self.a, "")

    def test_http_all_does_not_repeat_the_requests_that_were_answered(self):
        self.says(["http_all", [AT_GATE, PAYMENT]], SAY, ["http_all", []], SAY, ["call", self.a, []], ["say", "done"])
        self.waits_at_gate()
        self.open_gate()
        self.gets("200 POST,200 POST5", "", "done")
        self.assertEqual(len(self.requests("ok")), 1)
        self.assertNotEqual(self.requests("ok")[0][2], self.requests("gate")[0][2])

    def test_http_first_takes_the_first_response_and_keeps_it_for_replays(self):
        self.says(["http_first", [AT_GATE, PAYMENT]], ["tell_last", self.a], ["call", self.a, [NOTES, SAY]], SAY)
        self.gets("1:200 POST5")
        self.assertEqual(len(self.requests("ok")), 1)
        self.env.replay(self.alice)

    def test_http_first_is_tried_again_while_all_requests_fail(self):
        self.says(["http_first", [AT_GATE, ["charge", "POST", "gate", ""]]], SAY)
        self.until("two requests at the gate", lambda: len(self.requests("gate")) >= 2)
        self.open_gate()
        self.assertRegex(self.next_message(), "^[01]:200 POST$")

    def test_parallel_requests_need_different_names(self):
        self.fails("of one name", ["http_all", [PAYMENT, PAYMENT]])
        self.assertEqual(self.requests("ok"), [])
