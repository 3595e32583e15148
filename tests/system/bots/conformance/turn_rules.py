"""The rules of turns, messages and timers."""
import json
import secrets

from tests.system.bots.conformance.scenario import GATE, LIST, NOTES, RELEASE, SAY, Scenario, refusal


class TurnRules(Scenario):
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
        self.says(
            ["note", "x"],
            ["say", "no"],
            ["put", "k", "v"],
            ["tell", self.a, [["note", "x"]]],
            ["remind", "t", 1, [["say", "no"]]],
            ["refuse", "Why?"],
        )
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
        for error, *steps in (
            ("bytes of state", ["fill", 70_000], ["note"]),
            ("bytes of one message", ["fill", 200_000], SAY),
            ("messages sent in one turn", ["repeat", 257, ["say", "x"]]),
            ("tells in one turn", ["repeat", 257, ["tell", self.a, []]]),
            ("timer's name", ["remind", "n" * 65, 1, []]),
            ("timer's payload", ["remind", "t", 1, ["x" * 5000]]),
            ("in one row", ["put", "k", "x" * 66_000]),
            ("in one tell", ["tell", self.a, ["x" * 66_000]]),
            ("actor_kind", ["tell", "key", [], {"kind": "nothing"}]),
            ("not_for_here", ["send_to", "12" * 32]),
            ("messages of one turn", ["fill", 150_000], ["repeat", 4, SAY]),
            ("timers changed", ["repeat", 257, ["remind", "#", 1, []]]),
            ("rows changed", ["repeat", 1025, ["put", "#", "v"]]),
            ("mail and changed rows", ["repeat", 8, ["put", "#", "x" * 60_000]]),
            ("reads in one turn", ["repeat", 257, ["find", "#"]]),
            ("outside calls and their answers", ["fill", 66_000], ["effect", "e"]),
            ("with the name before it", ["put", ["k" * 128, "k" * 128], "v"]),
            ("two outside calls of one name", ["effect", "e"], ["effect", "e"]),
        ):
            with self.subTest(error):
                self.fails(error, *steps)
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

    def test_a_timer_fires_once_and_can_be_replaced_or_cancelled(self):
        self.says(
            ["remind", "t", 100, [["say", "replaced"]]],
            ["remind", "t", 300, [["say", "second"]]],
            ["remind", "u", 200, [["say", "first"]]],
            ["remind", "v", 100, [["say", "cancelled"]]],
            ["cancel", "v"],
        )
        self.gets("first", "second")
        self.gets_nothing_more()
        self.env.replay()

    def test_a_timer_in_the_past_fires_at_once(self):
        self.says(["remind", "t", -5_000, [["say", "late"]]], ["remind", "u", -(2**50), [["say", "late"]]])
        self.gets("late", "late")

    def test_mail_and_timers_are_handled_in_the_order_in_which_they_became_due(self):
        bids = [["repeat", 100, ["tell", self.a, [["note", "b"]]]], ["say", "sent"]]
        self.says(
            ["call", self.a, [["remind", "close", 3_000, [["note", "T"]]]]],
            ["tell", self.a, [GATE, ["remind", "past", -9_000, [["note", "P"]]]]],
            *bids,
        )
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

    def test_a_message_finds_the_handler_of_its_type_and_an_unreadable_object_is_refused(self):
        self.env.send("alice", json.dumps({"text": json.dumps([["say_typed", "typed"]])}), "Notes")
        self.env.send("alice", "{}", "Unknown")
        self.env.send("alice", "{", "Notes")
        self.gets('{"text":"typed"}', "other: Unknown")
        self.assertRegex(json.loads(self.next_message())["sentence"], "as Notes cannot be read")
        self.assertEqual(self.env.letters(), [])

    def test_the_dead_letter_handler_may_tell_and_set_timers_but_keeps_no_state(self):
        last_steps = [
            ["note", "x"],
            ["put", "k", "v"],
            ["tell", self.a, [["note", "told"]]],
            ["remind", "t", 1, [["say", "timer"]]],
        ]
        self.fails("told", ["fail", json.dumps(last_steps)])
        self.gets("timer")
        self.says(NOTES, SAY, LIST, SAY)
        self.gets("", "")
        self.has_notes(self.a, "told")

    def test_time_and_random_numbers_belong_to_the_turn(self):
        for verb in "now", "draw":
            self.says([verb], ["tell_last", self.a], ["call", self.b, []], SAY, [verb], SAY)
            self.gets("")
            first = int(self.next_message())
            self.env.wait(50)
            self.says([verb], SAY)
            self.assertNotEqual(int(self.next_message()), first)
        self.assertEqual(self.env.letters(), [])
        self.env.replay()

    def test_a_missing_setting_fails_the_turn_and_names_the_command(self):
        self.fails(f"signet bot config conformer {self.a}=VALUE", ["required_setting", self.a])

    def test_only_the_message_that_came_or_one_that_was_sent_can_be_sealed(self):
        self.fails("only the message that came", ["seal", "12" * 32])
        self.fails("none was sent", ["seal_sent"])
        self.says(["say", "word"], ["seal_sent"])
        self.gets("word", "sealed")

    def test_a_file_is_read_and_a_file_is_sent(self):
        self.env.send_file("alice", "scanned " + self.a)
        self.gets("scan: scanned " + self.a)
        self.says(["say_file", "made " + self.a])
        self.assertEqual(self.env.take_file("alice"), "made " + self.a)

    def test_a_bot_has_a_conversation_with_another_bot(self):
        self.says(
            [
                "send_to",
                self.env.partner(),
                [["tell", self.a, [["send_to", self.ids["alice"]]], {"kind": "conformer/box"}]],
            ]
        )
        self.gets("hello")

    def test_a_message_to_many_skips_bots_and_erased_people(self):
        self.env.erase("bob")
        self.says(["send_to_many", self.env.partner()], ["send_to_many", self.ids["bob"]])
        self.gets("to all", "to all")
        self.gets_nothing_more()
        self.assertEqual(self.env.letters(), [])
