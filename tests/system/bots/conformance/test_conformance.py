"""The rules of docs/bots.md and docs/actors.md. Every case runs in the C++ and the Python test environment, and on a node with both SDKs."""
import json
import secrets
import unittest

from environments import BUILD, HERE, CppWorld, PythonWorld, RealNode

SAY, SEND, NOTES, LIST, RELEASE = ["say"], ["send"], ["notes"], ["list"], ["release"]
GATE = ["http", "ship", "POST", "gate", ""]
PAY = ["http", "pay", "POST", "ok", "5"]
IMPERSONAL = {"impersonal": True}
COULD_NOT = "This could not be done."


def refusal(sentence):
    return json.dumps({"sentence": sentence}, separators=(",", ":"))


class Rules:
    def setUp(self):
        self.env = self.open_environment()
        self.addCleanup(self.env.close)
        self.a, self.b, self.c = (name + secrets.token_hex(4) for name in "abc")
        self.env.actors = [f"box/{key}" for key in (self.a, self.b)]
        self.ids = {name: self.env.person(name) for name in ("alice", "bob")}
        self.inboxes = {name: [] for name in self.ids}

    def until(self, what, holds):
        for _ in range(1200):
            if found := holds():
                return found
            self.env.wait(100)
        self.fail(f"waited in vain for {what}; inboxes {self.inboxes}; dead letters {self.env.letters()}")

    def says(self, *steps, who="alice"):
        self.env.send(who, json.dumps(steps))

    def gets(self, *texts, who="alice"):
        inbox = self.inboxes[who]
        self.until(texts, lambda: inbox.extend(self.env.take(who)) or len(inbox) >= len(texts))
        got, inbox[:len(texts)] = inbox[:len(texts)], []
        self.assertEqual(got, list(texts))

    def gets_apology(self):
        """Of the dead letter handler."""
        inbox = self.inboxes["alice"]
        self.until("an apology", lambda: inbox.extend(self.env.take("alice")) or inbox)
        self.assertRegex(inbox.pop(0), "^sorry: ")

    def gets_nothing_more(self, who="alice"):
        self.says(["say", "."], who=who)
        self.gets(".", who=who)

    def has_notes(self, key, text, who="bob"):
        self.says(["call", key, [NOTES, SAY]], SAY, who=who)
        self.gets(text, who=who)

    def letter(self, error, actor=None):
        """The number of the dead letter whose error has this text."""
        return self.until(f"a dead letter with {error!r}",
                          lambda: next((n for n, of, text in self.env.letters() if error in text and actor in (None, of.removeprefix("box/"))), None))

    def has_no_letters(self):
        self.until("no dead letters", lambda: not self.env.letters())

    def requests(self, path):
        return [each for each in self.env.service.seen if each[1] == path]

    def waits_at_gate(self):
        self.until("a request at the gate", lambda: self.requests("gate"))

    def open_gate(self):
        self.env.service.is_open = True

    # --- turns

    def test_messages_are_handled_in_order_and_each_conversation_has_its_own_state(self):
        for text in "123":
            self.says(["note", text], NOTES, SAY)
        self.says(NOTES, SAY, ["say", "second"], who="bob")
        self.says(["forget"])
        self.says(NOTES, SAY)
        self.gets("1", "12", "123", "")
        self.gets("", "second", who="bob")
        self.env.replay()

    def test_a_refusal_undoes_everything_else_and_is_no_failure(self):
        self.says(["note", "x"], ["say", "no"], ["put", "k", "v"], ["tell", self.a, [["note", "x"]]], ["remind", "t", 1, [["say", "no"]]], ["refuse", "Why?"])
        self.says(NOTES, SAY, LIST, SAY)
        self.gets(refusal("Why?"), "", "")
        self.has_notes(self.a, "")
        self.assertEqual(self.env.letters(), [])

    def test_a_failure_leaves_nothing_but_the_dead_letter_handler_and_stops_only_that_conversation(self):
        self.says(["note", "x"], ["say", "no"], ["fail", "bug"])
        self.says(NOTES, SAY)
        self.gets("sorry: bug")
        self.gets_nothing_more("bob")
        self.assertEqual(self.env.take("alice") + self.inboxes["alice"], [])
        self.env.drop(self.letter("bug"))
        self.gets("")

    def test_a_retry_runs_on_the_newest_release_and_comes_before_what_waits(self):
        self.says(["only", "1", ["fail", "bug"]], RELEASE, SAY)
        self.says(["say", "next"])
        self.gets("sorry: bug")
        self.env.deploy("2")
        self.env.retry(self.letter("bug"))
        self.gets("2", "next")
        self.has_no_letters()

    def test_what_breaks_a_limit_fails_the_turn(self):
        for error, *steps in (("bytes of state", ["fill", 70_000], ["note"]), ("bytes of one message", ["fill", 200_000], SAY),
                              ("messages sent in one turn", ["repeat", 257, ["say", "x"]]), ("tells in one turn", ["repeat", 257, ["tell", self.a, []]]),
                              ("timer's name", ["remind", "n" * 65, 1, []]), ("timer's payload", ["remind", "t", 1, ["x" * 5000]]),
                              ("in one row", ["put", "k", "x" * 66_000]), ("in one tell", ["tell", self.a, ["x" * 66_000]]),
                              ("actor_kind", ["tell_kind", "nothing"]), ("not_for_here", ["send_to", "12" * 32]),
                              ("two outside calls of one name", ["effect", "e"], ["effect", "e"])):
            with self.subTest(error):
                self.says(*steps)
                self.env.drop(self.letter(error))
                self.gets_apology()
        self.gets_nothing_more()

    def test_settings_hold_from_the_next_turn_on(self):
        self.says(["setting", self.a], SAY)
        self.gets("unset")
        self.env.configure(self.a, "set")
        self.says(["setting", self.a], SAY)
        self.gets("set")

    def test_a_message_to_many_and_a_seal_arrive_once(self):
        self.says(["send_to_many", self.ids["bob"]], ["seal"])
        self.gets("to all", who="bob")
        self.gets("to all", "sealed")
        self.gets_nothing_more()

    def test_each_coming_and_going_is_told_once(self):
        self.gets_nothing_more()
        self.env.connect("alice", False)
        self.env.wait(1000)
        self.env.connect("alice", True)

        def has_both():
            self.says(NOTES, SAY)
            return "-+" in self.env.take("alice")
        self.until("both changes", has_both)

    def test_a_version_that_forks_its_object_fails(self):
        which = secrets.token_hex(32)
        self.says(["version", which, False])
        self.says(["version", which, False])
        self.says(["version", which, True])
        self.gets("new", "new")
        self.letter("object_fork")

    # --- timers

    def test_a_timer_fires_once_and_can_be_replaced_or_cancelled(self):
        self.says(["remind", "t", 100, [["say", "replaced"]]], ["remind", "t", 300, [["say", "second"]]], ["remind", "u", 200, [["say", "first"]]],
                  ["remind", "v", 100, [["say", "cancelled"]]], ["cancel", "v"])
        self.gets("first", "second")
        self.gets_nothing_more()
        self.env.replay()

    def test_a_timer_in_the_past_fires_at_once(self):
        self.says(["remind", "t", -5_000, [["say", "late"]]], ["remind", "u", -2**50, [["say", "late"]]])
        self.gets("late", "late")

    def test_mail_and_timers_are_handled_in_the_order_in_which_they_became_due(self):
        bids = [["repeat", 100, ["tell", self.a, [["note", "b"]]]], ["say", "sent"]]
        self.says(["call", self.a, [["remind", "close", 3_000, [["note", "T"]]]]], ["tell", self.a, [GATE, ["remind", "past", -9_000, [["note", "P"]]]]], *bids)
        self.gets("sent")
        self.env.wait(3_500)
        self.says(["tell", self.a, [["note", "l"]]], ["say", "sent"])
        self.gets("sent")
        self.env.wait(200)
        self.open_gate()
        self.says(["call", self.a, []], ["say", "done"])
        self.gets("done")
        self.has_notes(self.a, "b" * 100 + "TlP")

    def test_a_timer_may_be_called_signet_call(self):
        self.says(["remind", "signet:call", 1_000, [["say", "fired"]]], ["call", self.a, [["say", "answer"]]], SAY)
        self.gets("answer", "fired")
        self.assertEqual(self.env.letters(), [])

    # --- actors

    def test_tells_and_calls_count_once_in_the_order_in_which_they_were_sent(self):
        self.says(["tell", self.a, [["note", "1"]]], ["tell", self.a, [["note", "2"], ["say", "to the person"]]],
                  ["call", self.a, [["note", "3"], ["call", self.b, [["say", "deep"]]], ["note"], NOTES, SAY]], SAY, ["call", self.b, []], SAY)
        self.gets("to the person", "123deep", "")
        self.env.replay()

    def test_tables_are_ordered_and_belong_to_one_actor(self):
        self.says(["call", self.a, [["put", "y", "2"], ["put", "x", "1"], ["put", "z", "3"]]], ["call", self.a, [["delete", "z"], LIST, SAY]], SAY,
                  ["call", self.b, [LIST, SAY]], SAY)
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
        self.says(["try", self.a, [["refuse", "No."]]], SAY, ["note", "kept"], ["call", self.a, [["refuse", "Never."]]], ["say", "unreached"])
        self.says(NOTES, SAY)
        self.gets("failed: No.", refusal("Never."), "kept")

    def test_a_call_that_is_given_up_refuses_its_caller_and_the_actor_continues(self):
        self.says(["try", self.a, [["fail", "bug"]]], SAY, ["call", self.a, [["say", "alive"]]], SAY)
        self.gets("failed: " + COULD_NOT, "alive")
        self.letter("bug", self.a)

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
        self.says(["fill", 30_000], ["note"], ["repeat", 150, ["call", self.a, [["note", "."]]]], ["note", "y"], ["say", "done"])
        self.gets("done")
        self.has_notes(self.a, "." * 150)

    # --- deadlines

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
        self.letter("after the caller's deadline")
        self.assertEqual(len(self.requests("ok")), 1)
        self.gets_nothing_more()
        self.env.replay()

    # --- releases and retries

    def test_an_invocation_that_has_called_finishes_on_its_release(self):
        self.says(["only", "2", ["call", self.b, [["note", "checked"]]]], ["call", self.a, [GATE, ["note", "debit"]]], RELEASE, SAY)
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
        self.says(["only", "1", ["call", self.a, [["note", "300"]]]], ["only", "2", ["call", self.a, [["note", "check"]]]],
                  ["call", self.b, [GATE]], RELEASE, SAY)
        self.waits_at_gate()
        self.env.deploy("2")
        self.env.move()
        self.open_gate()
        self.gets("sorry: thi")
        self.env.deploy("1")
        self.env.retry(self.letter("other contents"))
        self.gets("1")
        self.has_notes(self.a, "300")

    def test_a_retry_resumes_where_the_handler_stopped(self):
        transfer = [["call", self.b, [["note", "debit "]]], PAY, ["only", "1", ["fail", "bug"]], ["call", self.b, [["note", "credit"]]], ["send", "done"]]
        self.says(["try", self.a, transfer], SAY, ["call", self.a, [["call", self.c, []], ["note", "between"]]], ["say", "other work"])
        self.gets("failed: " + COULD_NOT, "other work")
        self.env.deploy("2")
        self.env.retry(self.letter("bug"))
        self.gets("done")
        self.has_notes(self.b, "debit credit")
        self.gets_nothing_more()
        self.assertEqual((self.env.letters(), len(self.requests("ok"))), ([], 1))
        self.env.replay()

    def test_a_retry_on_a_release_that_renames_a_request_does_not_make_it_again(self):
        self.says(["only", "1", PAY], ["only", "2", ["http", "charge", "POST", "ok", "5"]], ["only", "1", ["fail", "bug"]])
        letter = self.letter("bug")
        self.env.deploy("2")
        self.env.retry(letter)
        self.letter('has made the outside call "pay"')
        self.assertEqual(len(self.requests("ok")), 1)

    def test_a_retry_ignores_a_deadline_that_has_passed(self):
        self.says(["try", self.a, [["only", "1", ["fail", "bug"]], ["note", "done"]], {"within_ms": 2_500}])
        letter = self.letter("bug")
        self.env.wait(2_600)
        self.env.deploy("2")
        self.env.retry(letter)
        self.has_no_letters()
        self.has_notes(self.a, "done")

    def test_one_letter_is_resumed_while_the_actor_stands_at_another(self):
        bug = ["only", "1", ["fail", "first"]]
        self.says(["try", self.a, [["call", self.b, []], bug, ["call", self.b, []], ["send", "resumed"]]], ["tell", self.a, [["fail", "second"]]])
        self.letter("second")
        self.env.deploy("2")
        self.env.retry(self.letter("first"))
        self.gets("resumed")

    # --- outside

    def test_an_effect_is_made_once_although_the_turn_fails_after_it(self):
        self.says(["effect", "e"], ["only", "1", ["fail", "bug"]], SAY)
        self.gets("sorry: bug")
        self.env.deploy("2")
        self.env.retry(self.letter("bug"))
        self.gets("made by 1")

    def test_an_outage_uses_no_attempts_and_repeats_one_key(self):
        self.says(PAY, GATE, SAY)
        self.until("more requests than attempts", lambda: len(self.requests("gate")) > 3)
        self.open_gate()
        self.gets("200 POST")
        self.says(PAY, SAY)
        self.gets("200 POST5")
        self.assertEqual([len({key for _, _, key in self.requests(path)}) for path in ("gate", "ok")], [1, 2])
        self.assertEqual(len(self.requests("ok")), 2)

    def test_other_statuses_are_answers_and_redirects_are_followed(self):
        for method, path, body, answer in (("GET", "404", "", "404 GET"), ("POST", "500", "a", "500 POSTa"), ("POST", "307", "ä", "200 POSTä"),
                                           ("POST", "303", "a", "200 GET"), ("POST", "302", "a", "200 GET"), ("POST", "300", "a", "300 POSTa"),
                                           ("OPTIONS", "ok", "", "200 OPTIONS")):
            self.says(["http", "pay", method, path, body], SAY)
            self.gets(answer)

    def test_a_request_whose_answer_cannot_be_used_is_not_repeated(self):
        for method, path, error, requests in ("POST", "large", "more than 65536 bytes", 1), ("POST", "loop", "redirects more than 5", 6):
            self.says(["http", "pay", method, path, ""])
            self.gets_apology()
            self.env.retry(self.letter(error))
            self.gets_apology()
            self.env.drop(self.letter(error))
            self.assertEqual(len(self.requests(path)), requests)

    def test_a_get_with_a_body_is_refused_by_name(self):
        self.says(["http", "pay", "GET", "ok", "body"])
        self.letter("a GET request has a body")
        self.assertEqual(self.env.service.seen, [])

    # --- erasure

    def hold(self, key):
        self.says(["tell", key, [GATE]], who="bob")
        self.waits_at_gate()

    def test_erased_mail_becomes_a_dead_letter_and_impersonal_mail_is_delivered(self):
        self.hold(self.a)
        self.says(["tell", self.a, [["note", "personal "]]], ["tell", self.a, [["has_user"], ["note"], ["say", "to nobody"]], IMPERSONAL], ["say", "sent"])
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "nobody")
        self.letter("was erased", self.a)
        self.assertEqual(len(self.env.letters()), 1)

    def test_erasure_takes_rows_and_journals_and_frees_the_actors_that_waited(self):
        self.hold(self.c)
        self.says(["tell", self.b, [["put", "k", "private"]]], ["call", self.a, [["call", self.b, [["send", "sent"], ["call", self.c, []]]], ["note", "x"]]])
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "")
        self.says(["call", self.b, [LIST, SAY]], SAY, who="bob")
        self.gets("", who="bob")
        self.env.retry(self.letter("journal", self.a))
        self.assertEqual(sorted(of for _, of, _ in self.env.letters()), sorted(f"box/{key}" for key in (self.a, self.b, self.c)))

    def test_an_impersonal_invocation_survives_the_erasure_of_its_person(self):
        self.hold(self.b)
        transfer = [["send", "sent"], ["call", self.b, [["note", "debit "]], IMPERSONAL], ["call", self.b, [["note", "credit"]], IMPERSONAL], ["note", "done"]]
        self.says(["tell", self.a, transfer, IMPERSONAL])
        self.gets("sent")
        self.env.erase("alice")
        self.open_gate()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "debit credit")
        self.assertEqual(self.env.letters(), [])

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

    def test_a_handler_that_has_sent_a_setting_resumes_only_with_the_same_value(self):
        self.env.configure(self.a, "five")
        self.says(["call", self.a, [["setting", self.a], ["tell_last", self.b], ["call", self.b, [GATE]], ["note", "done"]]])
        self.waits_at_gate()
        self.env.configure(self.a, "nine")
        self.open_gate()
        letter = self.letter("set it back", self.a)
        self.env.configure(self.a, "five")
        self.env.retry(letter)
        self.has_no_letters()
        self.has_notes(self.a, "done")
        self.has_notes(self.b, "five")


class InPythonWorld(Rules, unittest.TestCase):
    open_environment = PythonWorld


class InCppWorld(Rules, unittest.TestCase):
    open_environment = CppWorld


class OnNode(Rules):
    @classmethod
    def setUpClass(cls):
        cls.node = RealNode(cls.program, cls.enterClassContext)
        cls.addClassCleanup(cls.node.stop_service)

    def open_environment(self):
        return self.node.begin()


class OnNodeInCpp(OnNode, unittest.TestCase):
    program = BUILD / "conformer"


class OnNodeInPython(OnNode, unittest.TestCase):
    program = HERE / "conformer.py"


if __name__ == "__main__":
    unittest.main()
