"""The rules of redeploys and retries."""
from tests.system.bots.conformance.scenario import BRIEF, FORCE, GATE, PAY, RELEASE, SAY, SEND, Scenario


class ReleaseRules(Scenario):
    def test_an_invocation_that_has_called_finishes_on_its_release(self):
        self.says(
            ["only", "2", ["call", self.b, [["note", "checked"]]]],
            ["call", self.a, [GATE, ["note", "debit"]]],
            RELEASE,
            SAY,
        )
        self.waits_at_gate()
        self.env.deploy("2")
        self.says(RELEASE, SAY)
        self.open_gate()
        self.gets("1", "2")
        self.has_notes(self.a, "debit")
        self.env.replay()

    def test_a_turn_that_has_made_a_request_finishes_on_its_release(self):
        self.says(["only", "1", PAY], ["only", "2", ["http", "charge", "POST", "ok", "5"]], GATE, RELEASE, SAY)
        self.waits_at_gate()
        self.env.deploy("2")
        self.open_gate()
        self.gets("1")
        self.assertEqual(len(self.requests("ok")), 1)

    def test_a_moved_invocation_continues_on_the_new_release(self):
        self.says(["call", self.a, [["note", "debit"]]], ["call", self.b, [GATE]], RELEASE, SAY)
        self.waits_at_gate()
        self.env.deploy("2")
        self.env.move()
        self.open_gate()
        self.gets("2")
        self.has_notes(self.a, "debit")

    def test_a_replay_that_asks_for_something_else_fails_and_repeats_nothing(self):
        self.says(
            ["only", "1", ["call", self.a, [["note", "300"]]]],
            ["only", "2", ["call", self.a, [["note", "check"]]]],
            ["call", self.b, [GATE]],
            RELEASE,
            SAY,
        )
        self.waits_at_gate()
        self.env.deploy("2")
        self.is_refused("other contents", self.env.move)
        self.env.move(FORCE)
        self.open_gate()
        self.gets("sorry: thi")
        self.env.deploy("1")
        self.env.retry(self.letter("other contents"))
        self.gets("1")
        self.has_notes(self.a, "300")

    def test_a_retry_resumes_where_the_handler_stopped(self):
        transfer = [
            ["call", self.b, [["note", "debit "]]],
            PAY,
            ["only", "1", ["fail", "bug"]],
            ["call", self.b, [["note", "credit"]]],
            ["send", "done"],
        ]
        self.says(["call", self.a, transfer], ["say", "answered"])
        letter = self.letter("bug")
        self.says(["call", self.a, [["call", self.c, []], ["note", "between"]]], ["say", "other work"], who="bob")
        self.gets("other work", who="bob")
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("done", "answered")
        self.has_notes(self.b, "debit credit")
        self.gets_nothing_more()
        self.assertEqual((self.env.letters(), len(self.requests("ok"))), ([], 1))
        self.env.replay()

    def test_a_retry_on_a_release_that_renames_a_request_does_not_make_it_again(self):
        self.says(
            ["only", "1", PAY], ["only", "2", ["http", "charge", "POST", "ok", "5"]], ["only", "1", ["fail", "bug"]]
        )
        letter = self.letter("bug")
        self.env.deploy("2")
        self.is_refused("has made the outside call .*pay", self.env.retry, letter)
        self.letter("bug")
        self.env.retry(letter, FORCE)
        self.letter('has made the outside call "pay"')
        self.assertEqual(len(self.requests("ok")), 1)

    def test_a_request_without_a_result_moves_only_under_its_name(self):
        self.says(["only", "1", GATE], ["only", "2", ["http", "send", "POST", "gate", ""]], RELEASE, SAY)
        self.waits_at_gate()
        self.env.deploy("2")
        self.is_refused("ship.* has started without a recorded result", self.env.move)
        self.open_gate()
        self.gets("1")
        self.assertEqual(len(set(self.requests("gate"))), 1)

    def test_a_moved_request_keeps_its_key(self):
        self.says(["ask"], GATE, RELEASE, SAY)
        self.gets("Text?")
        self.env.send("alice", "yes", "text")
        self.waits_at_gate()
        self.env.deploy("2")
        self.env.move()
        self.open_gate()
        self.gets("2")
        self.assertEqual(len(set(self.requests("gate"))), 1)

    def test_an_effect_without_a_result_is_retried_only_under_its_name(self):
        broken = ["only", "1", ["in_effect", ["fail", "bug"]]]
        self.says(["tell", self.a, [broken, ["only", "2", ["effect", "renamed"]]], BRIEF])
        self.says(["tell", self.b, [broken, ["only", "2", ["in_effect", RELEASE]], ["send", "repaired"]], BRIEF])
        renamed, repaired = self.letter("bug", self.a), self.letter("bug", self.b)
        self.env.deploy("2")
        self.is_refused("renamed.* in its place, with another idempotency key", self.env.retry, renamed)
        self.env.retry(repaired)
        self.gets("repaired")

    def test_steps_of_one_name_need_evidence_or_force(self):
        pay = ["one", [["run", "pay", ["step_key"]]]]
        self.says(["tell", self.a, [pay, pay, ["only", "1", ["fail", "bug"]], RELEASE, SEND], BRIEF])
        letter = self.letter("bug")
        self.env.deploy("2")
        self.is_refused("2 steps have the name.*distinct names", self.env.retry, letter)
        self.env.retry(letter, FORCE)
        self.gets("2")

    def test_the_error_text_of_a_handler_does_not_prevent_a_retry(self):
        self.says(["only", "1", ["fail", "please drop this letter"]], ["send", "done"])
        self.gets("sorry: ple")
        letter = self.letter("please")
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("done")
        self.has_no_letters()

    def test_a_forced_retry_ignores_a_deadline_that_has_passed(self):
        self.says(["try", self.a, [["only", "1", ["fail", "bug"]], ["note", "done"]], {"within_ms": 2_500}])
        letter = self.letter("bug")
        self.env.wait(2_600)
        self.env.deploy("2")
        self.env.retry(letter, FORCE)
        self.has_no_letters()
        self.has_notes(self.a, "done")

    def test_one_letter_is_resumed_while_the_actor_stands_at_another(self):
        bug = ["only", "1", ["fail", "first"]]
        self.says(["call", self.a, [["call", self.b, []], bug, ["call", self.b, []], ["send", "resumed"]]])
        self.letter("first")
        self.says(["tell", self.a, [["fail", "second"]]], who="bob")
        self.letter("second")
        self.env.deploy("2")
        self.env.retry(self.letter("first"))
        self.gets("resumed")
