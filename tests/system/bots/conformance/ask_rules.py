"""The rules of questions to a person. The step ["ask_within", MS] asks "Text?" with a timeout and catches a failure."""
import json

from tests.system.bots.conformance.scenario import CANCELLED, HOUR_MS, LATE, NOTES, RELEASE, SAY, Scenario, refusal


class AskRules(Scenario):
    def answers_length(self, number):
        self.env.send("alice", json.dumps({"bytes": number}), "Length")

    def is_asked_for_length(self):
        ask = json.loads(self.next_message())
        self.assertEqual((ask["type"], ask["question"]), ("Length", "Length?"))

    def test_a_dialogue_continues_with_each_answer_and_repeats_nothing(self):
        self.says(["note", "a"], ["ask"], ["note"], ["ask_typed"], ["note"], NOTES, SAY)
        self.gets("Text?")
        self.env.send("alice", "b", "text")
        self.is_asked_for_length()
        self.answers_length(3)
        self.gets("ab3")
        self.env.replay()

    def test_a_refused_answer_is_awaited_again_and_other_types_go_to_their_handlers(self):
        self.says(["ask_typed"], SAY)
        self.is_asked_for_length()
        self.answers_length(0)
        self.gets(refusal("More than none."))
        self.gets_nothing_more()
        self.answers_length(5)
        self.gets("5")

    def test_another_dialogue_replaces_a_dialogue_that_waits_and_a_call_does_not(self):
        self.says(["ask_typed"], ["say", "first"])
        self.is_asked_for_length()
        self.says(["ask_typed"], ["say", "second"])
        self.is_asked_for_length()
        self.answers_length(1)
        self.gets("second")
        self.says(["ask_typed"], ["say", "third"])
        self.is_asked_for_length()
        self.says(["call", self.a, []])
        self.answers_length(1)
        self.gets("third")

    def test_a_dialogue_that_only_waits_for_a_person_continues_on_the_newest_release(self):
        self.says(["ask_typed"], RELEASE, SAY)
        self.is_asked_for_length()
        self.env.deploy("2")
        self.answers_length(1)
        self.gets("2")

    def test_a_dialogue_that_has_called_stays_on_its_release(self):
        self.says(["call", self.a, []], ["ask_typed"], RELEASE, SAY)
        self.is_asked_for_length()
        self.env.deploy("2")
        self.answers_length(1)
        self.gets("1")

    def test_a_release_that_asks_something_else_fails_and_a_rollback_resumes(self):
        self.says(["only", "2", ["ask"]], ["ask_typed"], SAY)
        self.is_asked_for_length()
        self.env.deploy("2")
        self.answers_length(4)
        self.gets_apology()
        self.env.deploy("1")
        self.env.retry(self.letter("where Length was asked for"))
        self.gets("4")

    def test_an_actor_cannot_wait_for_a_person(self):
        self.says(["tell", self.a, [["ask"]]])
        self.letter("an actor cannot wait for a person", self.a)

    def test_a_question_with_a_timeout_is_answered_and_blocks_nothing(self):
        self.says(["remind", "t", 1, [["say", "meanwhile"]]], ["ask_within", HOUR_MS], SAY)
        self.gets("Text?", "meanwhile")
        self.env.send("alice", "in time", "text")
        self.gets("in time")

    def test_a_question_times_out(self):
        self.says(["ask_within", 100], SAY)
        self.gets("Text?", LATE)
        self.gets_nothing_more()
        self.env.replay(self.alice)

    def test_the_operator_cancels_a_dialogue_that_waits_for_a_person(self):
        self.says(["ask_within", HOUR_MS], SAY, ["ask"], SAY)
        for outcome in (CANCELLED, refusal("The invocation was cancelled.")):
            self.gets("Text?")
            self.env.cancel(self.alice)
            self.gets(outcome)
        self.gets_nothing_more()
