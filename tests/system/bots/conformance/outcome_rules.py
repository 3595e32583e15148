"""Every input ends in a result, in a refusal that somebody hears, or in a dead letter."""
import json

from tests.system.bots.conformance.scenario import (
    BRIEF,
    CANCELLED,
    COULD_NOT,
    FORCE,
    HOUR_MS,
    LONG_SLEEP,
    RELEASE,
    SAY,
    SEND,
    Scenario,
    refusal,
)
from tests.system.bots.conformance.step_rules import AWAY, run, step

PAUSE, BUG = ["one", [["sleep", 1]]], ["only", "1", ["fail", "bug"]]
DECLINED = ["one", [run("pay", ["decline", "No."])]]


class CompensationRules(Scenario):
    def undos(self) -> list[object]:
        """They leave "21" in box/B: the later one calls it, and the earlier one then tells it."""
        return [["undo", [["tell", self.b, [["note", "1"]]]]], ["undo", [["call", self.b, [["note", "2"]]]]]]

    def test_undos_are_sent_in_reverse_when_a_refusal_or_a_failed_wait_leaves_the_handler(self) -> None:
        self.says(["call", self.a, [*self.undos(), PAUSE, ["note", "kept"], ["refuse", "Never."]]])
        self.says(["call", self.a, [*self.undos(), DECLINED]])
        self.gets(refusal("Never."), refusal("No."))
        self.has_notes(self.b, "2121")
        self.has_notes(self.a, "kept")
        self.assertEqual(self.env.letters(), [])
        self.env.replay("box/" + self.a)

    def test_undos_are_sent_when_a_cancellation_leaves_the_handler(self) -> None:
        self.says(["tell", self.a, [*self.undos(), ["send", "waiting"], ["one", [LONG_SLEEP]]]])
        self.gets("waiting")
        self.says(["cancel_work", self.a])
        self.gets(refusal("The invocation was cancelled."))
        self.has_notes(self.b, "21")
        self.assertEqual(self.env.letters(), [])

    def test_another_exception_commits_nothing_and_its_retry_continues(self) -> None:
        undo = ["undo", [["tell", self.b, [["note", "undone"]]]]]
        self.says(["tell", self.a, [undo, PAUSE, ["note", "once"], BUG, ["send", "done"]]])
        letter = self.letter("bug", self.a)
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("done")
        self.has_notes(self.a, "once")
        self.has_notes(self.b, "")

    def test_a_refusal_rolls_back_a_first_turn_and_an_answer_even_if_an_undo_waits(self) -> None:
        self.says(["call", self.a, [*self.undos(), ["note", "lost"], ["refuse", "No."]]])
        self.gets(refusal("No."))
        self.says(*self.undos(), ["ask"], ["reject", "wrong"], SAY)
        self.gets("Text?")
        for answer in "wrong", "right":
            self.env.send("alice", answer, "text")
        self.gets(refusal("Not that."), "right")
        self.has_notes(self.a, "")
        self.has_notes(self.b, "")

    def test_a_cancellation_does_not_interrupt_a_compensation_and_arrives_at_the_next_sleep(self) -> None:
        refund = step("refund", ["required_setting", self.a])
        compensation = [refund, SEND, ["call", self.b, [["say", "released"]]], SEND]
        sleeps = ["one", [LONG_SLEEP], {"catch": True}]
        self.says(["tell", self.a, [step("pay", ["decline", "No."]), SEND, *compensation, sleeps, SEND]])
        self.gets("failed: No.")
        self.says(["cancel_work", self.a], ["say", "sent"])
        self.gets("sent")
        self.env.configure(self.a, "refunded")
        self.gets("refunded", "released", CANCELLED)

    def test_the_retry_of_an_uncaught_failure_runs_only_the_failed_steps_again_under_their_keys(self) -> None:
        for key, how, others in (self.a, "one", []), (self.b, "all", [run("reserve", RELEASE)]):
            self.env.deploy("1")
            pays = [how, [run("pay", ["key_if", key, "decline"]), *others], {"timeout_ms": HOUR_MS}]
            self.says(["call", key, [["say", "accepted"], ["notes"], PAUSE, pays, SEND]], SAY)
            messages = sorted(self.next_message() for _ in range(2))
            self.assertEqual(messages[0], "accepted")
            letter = self.letter('the step "pay" was refused, and that ended the handler', key)
            self.has_notes(key, "")
            self.env.configure(key, "set")
            self.env.deploy("2")
            self.env.retry(letter)
            self.gets(json.loads(messages[1])["sentence"] + ",1" * len(others))
            self.has_no_letters()

    def test_an_invocation_that_has_compensated_is_reported_and_never_runs_again(self) -> None:
        pays = ["one", [run("pay", ["key_if", self.a, "decline"])]]
        self.says(["tell", self.a, [*self.undos(), pays, ["note", "unreached"]]])
        self.assertIn("sentence", self.next_message())
        letter = self.letter("then drop this letter", self.a)
        self.env.configure(self.a, "set")
        self.env.retry(letter, FORCE)
        self.has_notes(self.a, "")
        self.has_notes(self.b, "21")
        self.assertEqual(self.letter('the step "pay" was refused'), letter)

    def test_a_failure_is_listed_once_the_person_has_had_a_reply(self) -> None:
        self.says(DECLINED)
        self.gets(refusal("No."))
        self.assertEqual(self.env.letters(), [])
        self.says(["say", "accepted"], DECLINED)
        self.gets("accepted", refusal("No."))
        self.letter('the step "pay" was refused')
        self.gets_nothing_more()

    def test_a_compensation_that_is_given_up_is_listed_although_the_caller_is_told(self) -> None:
        undo = ["undo", [["all", [run("refund", RELEASE), run("unlock", AWAY, attempts=1)]]]]
        self.says(["try", self.a, [undo, DECLINED]], SAY)
        self.gets('failed: The step "unlock" failed: away')
        self.letter('the step "unlock" did not finish after an earlier failure', self.a)


class FailedCalleeRules(Scenario):
    def test_the_caller_waits_for_the_retry_of_a_callee_that_has_a_bug(self) -> None:
        self.says(["try", self.a, [BUG, ["say", "fixed"]]], SAY)
        letter = self.letter("bug", self.a)
        self.has_notes(self.a, "")
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("fixed")

    def test_dropping_the_dead_letter_of_a_callee_refuses_its_caller(self) -> None:
        self.says(["try", self.a, [["fail", "bug"]]], SAY)
        self.env.drop(self.letter("bug", self.a))
        self.gets("failed: " + COULD_NOT)

    def fails_until_the_caller_moves_on(self, *script: object) -> int:
        self.says(["tell", self.b, [["first", [["call", self.a, script, BRIEF], ["signal", "text"]]], SEND]])
        letter: int = self.letter("bug", self.a)
        self.says(["tell", self.b, 7])
        self.gets("1:7")
        self.env.deploy("2")
        return letter

    def test_a_call_whose_caller_has_moved_on_runs_again_only_by_force(self) -> None:
        letter = self.fails_until_the_caller_moves_on(BUG, ["send", "run"])
        self.is_refused("its caller has moved on", self.env.retry, letter)
        self.env.retry(letter, FORCE)
        self.gets("run")

    def test_cancelling_the_dead_letter_of_a_callee_lets_it_compensate(self) -> None:
        letter = self.fails_until_the_caller_moves_on(["undo", [["send", "undone"]]], PAUSE, BUG, ["send", "unreached"])
        self.env.cancel_letter(letter)
        self.gets("undone")
        self.has_no_letters()


class FailedStepRules(Scenario):
    """They need a clock that the test moves."""

    def exhausts_the_default_policy(self) -> tuple[int, str]:
        """Returns the dead letter and the key of the step."""
        self.says(step("pay", ["key_if", self.a, "fail"]), SAY)
        self.env.wait(12 * HOUR_MS - 1_000)
        self.assertEqual(self.env.letters(), [])
        self.env.wait(HOUR_MS)
        self.assertEqual(self.env.take("alice"), [])
        [(letter, _, error)] = self.env.letters()
        self.assertIn('the step "pay"', error)
        return letter, error

    def test_a_step_waits_for_the_operator_after_twelve_hours_and_keeps_its_key(self) -> None:
        letter, error = self.exhausts_the_default_policy()
        self.env.configure(self.a, "set")
        self.env.retry(letter)
        key = self.next_message()
        self.assertEqual(len(key), 32)
        self.assertIn(key, error)
        self.has_no_letters()

    def test_dropping_the_dead_letter_of_a_step_fails_its_wait(self) -> None:
        self.env.drop(self.exhausts_the_default_policy()[0])
        self.assertRegex(self.next_message(), '^failed: The step "pay" failed: ')


class UnhandledInputRules(Scenario):
    def test_a_message_without_a_handler_is_refused_unless_it_is_a_notice(self) -> None:
        self.reset("shop")
        for kind in "Refusal", "signet.failure", "Typo":
            self.env.send("alice", "{}", kind)
        self.gets(refusal("This bot takes no message of the type Typo."))
        self.assertEqual(self.env.letters(), [])

    def test_a_refusal_is_not_answered_with_another(self) -> None:
        for kind in "Refusal", "signet.failure", "Other":
            self.env.send("alice", json.dumps([["refuse", kind]]), kind)
        self.gets(refusal("Other"))
        self.assertEqual(self.env.letters(), [])

    def test_a_call_without_a_handler_is_refused_and_a_tell_is_a_dead_letter(self) -> None:
        unhandled = {**BRIEF, "typed": True}
        self.says(["try", self.a, [], unhandled], SAY)
        self.gets("failed: This actor has no handler for the type Notes, and nothing waits for it.")
        self.assertEqual(self.env.letters(), [])
        self.says(["tell", self.a, [], unhandled])
        self.letter("no handler for Notes", self.a)
