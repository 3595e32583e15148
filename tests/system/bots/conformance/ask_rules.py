"""The workflow rules for SDKs that have `ask`. The step ["ask_within", MS] asks "Text?" with a timeout and catches a failure."""
from scenario import CANCELLED, HOUR_MS, LATE, SAY, Scenario, refusal


class AskRules(Scenario):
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
