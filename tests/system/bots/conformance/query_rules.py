"""The rules of queries. An environment gives the reply, "refused: SENTENCE" or "error: ERROR"."""
import json

from tests.system.bots.conformance.scenario import (
    CATCH,
    GATE,
    LIST,
    NOTES,
    PAY,
    SAY,
    UNTIL_CANCELLED,
    Scenario,
    refusal,
)


class QueryRules(Scenario):
    def query(self, *steps, of=None, name="run"):
        return self.env.query(name, of or "box/" + self.a, json.dumps(steps))

    def test_a_query_does_not_wait_behind_a_suspended_handler(self):
        self.says(["tell", self.a, [["note", "before"], ["put", "k", "v"], *UNTIL_CANCELLED, ["note", " after"]]])
        self.gets("waiting")
        self.assertEqual(self.query(NOTES, SAY), "before")
        self.assertEqual(self.query(LIST, SAY), "k=v ")
        self.says(["query", self.a, [NOTES, SAY]], SAY, ["query", self.a, [LIST, SAY]], SAY, ["cancel_work", self.a])
        self.gets("before", "k=v ")
        self.has_notes(self.a, "before after")
        self.env.replay(self.alice)

    def test_a_query_sees_only_committed_turns(self):
        self.says(["tell", self.a, [["note", "old"]]], ["tell", self.a, [["note", " new"], GATE]])
        self.waits_at_gate()
        self.assertEqual(self.query(NOTES, SAY), "old")
        self.open_gate()
        self.has_notes(self.a, "old new")
        self.says(["call", self.a, [["note", " own"], ["query", self.a, [NOTES, SAY]], SAY]], SAY)
        self.gets("old new")

    def test_a_query_knows_its_key_its_asker_and_the_settings(self):
        self.env.configure(self.b, "five")
        self.assertEqual(self.query(["key"], SAY), self.a)
        self.assertEqual(self.query(["setting", self.b], SAY), "five")
        self.assertEqual(self.query(["has_user"], SAY), "nobody")
        self.assertRegex(self.query(NOTES), "^error: .*without a reply")
        self.says(["query", self.a, [["has_user"], SAY]], SAY, ["note", "mine"])
        self.gets("somebody")
        self.assertRegex(self.query(NOTES, SAY, of=self.alice), "mine$")

    def test_a_query_refuses(self):
        self.assertEqual(self.query(["refuse", "No."]), "refused: No.")
        self.says(["query", self.a, [["refuse", "No."]], CATCH], SAY)
        self.says(["query", self.a, [["refuse", "Never."]]])
        self.gets("failed: No.", refusal("Never."))

    def test_a_query_cannot_change_or_send_anything(self):
        for step in (
            ["note", "x"],
            ["put", "k", "v"],
            ["send_to", self.ids["alice"]],
            ["tell", self.a, [["note", "x"]]],
            ["remind", "t", 1, [["note", "x"]]],
            ["effect", "pay"],
            PAY,
            ["query", self.b, []],
            ["repeat", 2, ["say", "twice"]],
        ):
            with self.subTest(step):
                self.assertRegex(self.query(step), "^error: ")
        self.has_notes(self.a, "")
        self.gets_nothing_more()
        self.assertEqual((self.query(LIST, SAY), self.requests("ok"), self.env.letters()), ("", [], []))

    def test_an_unknown_or_failing_query_fails_the_turn_that_asks(self):
        self.assertRegex(self.query(name="missing"), "^error: .*missing")
        self.fails("missing", ["query", self.a, [], {"name": "missing", **CATCH}])
        self.fails("bug", ["query", self.a, [["fail", "bug"]], CATCH])

    def test_a_replay_keeps_the_answer_of_a_query_and_a_retry_asks_again(self):
        read = ["query", self.a, [NOTES, SAY]]
        self.says(
            read, ["tell_last", self.b], ["call", self.a, [["note", "1"]]], read, ["only", "1", ["fail", "bug"]], SAY
        )
        self.gets_apology()
        self.says(["call", self.a, [["note", "2"]]], ["say", "noted"], who="bob")
        self.gets("noted", who="bob")
        self.env.deploy("2")
        self.env.retry(self.letter("bug"))
        self.gets("12")
        self.has_notes(self.b, "")
