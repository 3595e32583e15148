"""The rules for handlers that can wait: every replay sees the same values, or fails before a service is called."""
import uuid

from tests.system.bots.conformance.scenario import BRIEF, FORCE, PAY, RELEASE, SAY, SEND, Scenario

NAP = ["one", [["sleep", 1]]]
NO_ENTROPY = "cannot use the system's entropy"
OTHER_DRAWS = "another number of UUIDs or random values"


def step(name, work):
    return ["one", [["run", name, work]]]


class DeterminismRules(Scenario):
    def test_a_step_and_later_turns_see_the_ordinary_uuid_random_number_and_time_that_were_sent(self):
        for source in "uuid", "random", "clock":
            self.says([source], SAY, step("a", ["echo"]), SAY, step("b", ["echo"]), SAY)
            self.gets(*[self.next_message()] * 2)
        self.env.replay(self.alice)

    def test_uuids_differ_within_a_turn_and_between_turns(self):
        self.says(["uuid"], SAY, ["uuid"], SAY, NAP, ["uuid"], SAY)
        values = {uuid.UUID(self.next_message()) for _ in range(3)}
        self.assertEqual([each.version for each in values], [4] * 3)

    def test_the_ordinary_clock_shows_the_time_of_the_turn(self):
        self.says(NAP, ["now"], SAY, ["clock"], SAY)
        self.gets(self.next_message())

    def test_entropy_fails_a_handler_and_is_available_in_steps_and_effects(self):
        self.fails(NO_ENTROPY, ["entropy"], PAY, NAP)
        self.assertEqual(self.requests("ok"), [])
        self.says(step("a", ["entropy"]), SAY, ["in_effect", ["entropy"]], SAY, NAP, ["say", "done"])
        self.assertEqual([len(each) for each in {self.next_message(), self.next_message()}], [32, 32])
        self.gets("done")

    def test_a_replay_that_sends_another_message_fails_before_the_next_request(self):
        self.says(["unstable"], SAY, NAP, PAY)
        self.next_message()
        self.env.drop(self.letter("other messages"))
        self.assertEqual(self.requests("ok"), [])

    def test_a_moved_invocation_may_word_its_earlier_messages_differently(self):
        gate = step("gate", ["required_setting", self.b])
        self.says(["tell", self.a, [RELEASE, SEND, gate, NAP, PAY, step("last", RELEASE), SEND]])
        self.gets("1")
        self.env.deploy("2")
        self.env.move()
        self.env.configure(self.b, "set")
        self.gets("2")

    def test_a_release_that_draws_more_or_fewer_values_fails_before_the_next_request(self):
        more, fewer = (["only", "2", ["uuid"]], ["uuid"]), (["only", "1", ["random"]],)
        for key, draws in (self.a, more), (self.b, fewer):
            self.says(["tell", key, [*draws, NAP, ["only", "1", ["fail", "bug"]], PAY], BRIEF])
        letters = [self.letter("bug", key) for key in (self.a, self.b)]
        self.env.deploy("2")
        for key, letter in zip((self.a, self.b), letters):
            self.is_refused(OTHER_DRAWS, self.env.retry, letter)
            self.env.retry(letter, FORCE)
            self.letter(OTHER_DRAWS, key)
        self.assertEqual(self.requests("ok"), [])

    def test_a_changed_setting_applies_to_a_suspended_handler_without_steps(self):
        self.env.configure(self.a, "old")
        self.says(["setting", self.a], SAY, NAP, ["ask"], ["setting", self.a], SAY)
        self.gets("old", "Text?")
        self.env.configure(self.a, "new")
        self.env.send("alice", "yes", "text")
        self.gets("new")

    def test_a_handler_catches_an_exceeded_limit_and_keeps_what_it_did_before(self):
        for error, before, excess in (
            ("bytes of one message", ["fill", 200_000], SAY),
            ("tells in one turn", ["repeat", 256, ["tell", self.a, []]], ["tell", self.a, [["send", "too many"]]]),
            ("timers changed", ["repeat", 256, ["cancel", "#"]], ["remind", "t", 1, [["say", "too many"]]]),
            ("timer's name", RELEASE, ["remind", "n" * 65, 1, []]),
        ):
            self.says(["say", "before"], before, ["catch", excess], SAY)
            self.gets("before")
            self.assertIn(error, self.next_message())
        self.gets_nothing_more()
