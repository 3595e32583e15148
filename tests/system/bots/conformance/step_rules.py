"""The rules of steps (c.run)."""
import json

from tests.system.bots.conformance.scenario import (
    BRIEF,
    CANCELLED,
    CATCH,
    HOUR_MS,
    LATE,
    LONG_SLEEP,
    NOTES,
    OUTCOMES,
    RELEASE,
    SAY,
    SEND,
    Scenario,
    refusal,
)

KEY, AWAY = ["step_key"], ["fail", "away"]


def run(*arguments, **policy):
    return ["run", *arguments, policy]


def step(*arguments, **policy):
    return ["one", [run(*arguments, **policy)], CATCH]


class StepRules(Scenario):
    def test_a_step_gives_its_result_and_may_read_inputs(self):
        self.env.configure("colour", "red")
        self.says(
            ["note", "a"], step("one", ["setting", "colour"]), ["note"], step("two", RELEASE), ["note"], NOTES, SAY
        )
        self.gets("ared1")
        self.env.replay(self.alice)

    def test_a_handler_keeps_the_settings_that_it_has_read_and_its_steps_see_the_newest(self):
        known, unset, gate = self.a, self.b, self.a + "gate"
        read = [["setting", known], SEND, ["setting", unset], SEND]
        waits = [step("a", ["required_setting", gate]), step("b", ["setting", known]), SEND]
        self.env.configure(known, "old")
        self.says(*read, ["one", [["sleep", 1]]], step("first", RELEASE), SEND, *waits, *read)
        self.gets("old", "unset", "1")
        for name in known, unset, gate:
            self.env.configure(name, "new")
        self.gets("new", "old", "unset")
        self.env.replay(self.alice)

    def test_every_step_has_its_own_key_also_under_the_same_name(self):
        steps = [step("pay", KEY), SAY, step("pay", KEY), SAY, ["all", [run("pay", KEY)] * 2], SAY]
        self.says(*steps)
        self.says(["tell", self.a, steps])
        keys = ",".join(self.next_message() for _ in range(6)).split(",")
        self.assertEqual([len(each) for each in set(keys)], [32] * 8)

    def test_a_step_fails_finally_like_a_call(self):
        self.says(step("pay", ["decline", "No money."]), SAY)
        self.says(["one", [run("pay", ["decline", "No."])]], ["say", "unreached"])
        self.gets("failed: No money.", refusal("No."))
        self.has_no_letters()

    def test_a_step_is_given_up_after_its_attempts_or_its_retry_time(self):
        self.says(step("pay", AWAY, attempts=2), SAY, step("ship", AWAY, retry_ms=100), SAY)
        self.gets('failed: The step "pay" failed: away', 'failed: The step "ship" failed: away')

    def test_a_failing_step_is_retried_and_delays_no_other_actor(self):
        self.says(["tell", self.a, [["send", "begun"], step("pay", ["required_setting", self.a]), SEND]])
        self.gets("begun")
        self.says(["call", self.b, [step("other", RELEASE), SAY]], SAY)
        self.gets("1")
        self.env.configure(self.a, "back")
        self.gets("back")

    def test_steps_are_members_of_groups_and_timeouts(self):
        members = [run("a", RELEASE), ["call", self.a, [["say", "b"]]], ["sleep", 1], run("c", ["decline", "No."])]
        self.says(
            ["all", members, CATCH], OUTCOMES, SAY, ["first", [run("a", AWAY), LONG_SLEEP, run("b", RELEASE)]], SAY
        )
        self.gets("1,b,failed: No.", "2:1")
        self.says(["one", [run("a", AWAY)], {**CATCH, "timeout_ms": 50}], SAY, step("b", RELEASE), SAY)
        self.gets(LATE, "1")
        self.has_no_letters()
        self.env.replay(self.alice)

    def test_a_failing_step_is_cancelled_and_the_handler_compensates(self):
        for cancel in lambda: self.says(["cancel_work", self.a]), lambda: self.env.cancel(f"box/{self.a}"):
            self.says(["tell", self.a, [["send", "begun"], step("pay", AWAY), SEND, step("undo", RELEASE), SEND]])
            self.gets("begun")
            cancel()
            self.gets(CANCELLED, "1")

    def test_a_first_failure_and_a_declined_alternative_are_refusals(self):
        self.says(["one", [run("pay", AWAY, attempts=1)]])
        self.says(step("card", AWAY, attempts=1), ["one", [run("invoice", ["decline", "No."])]])
        self.gets(refusal('The step "pay" failed: away'), refusal("No."))

    def test_a_step_that_uses_the_context_or_returns_too_much_fails_at_once(self):
        for work in (
            ["say", "lost"],
            ["note", "lost"],
            ["put", "k", "lost"],
            ["find", "k"],
            ["effect", "e"],
            ["refuse", "No."],
        ):
            self.says(step("a", work), SAY)
            self.assertRegex(self.next_message(), 'failed: The step "a" failed: a step can.* the context', work)
        self.says(step("a", ["fill", 65_537]), SAY, step("a", ["fill", 65_536]), SAY, NOTES, SAY)
        self.assertIn("its result has 65537 bytes, and 65536 are allowed", self.next_message())
        self.gets("x" * 65_536, "")

    def test_an_invalid_policy_fails_the_turn(self):
        self.fails("from 1 ms to 24 hours", step("a", KEY, timeout_ms=25 * HOUR_MS))
        self.fails("must be at least 1", step("a", KEY, attempts=0))

    def test_steps_stay_on_their_release_until_they_are_moved(self):
        for key, release in (self.a, "1"), (self.b, "2"):
            self.env.deploy("1")
            self.says(
                ["tell", key, [["send", "begun"], step("a", ["required_setting", key]), step("b", RELEASE), SEND]]
            )
            self.gets("begun")
            self.env.deploy("2")
            if release == "2":
                self.env.move()
            self.env.configure(key, "set")
            self.gets(release)

    def test_the_retry_of_a_dead_letter_gets_the_recorded_result(self):
        self.says(
            [
                "tell",
                self.a,
                [step("a", RELEASE), ["only", "1", ["fail", "bug"]], SEND, step("b", RELEASE), SEND],
                BRIEF,
            ]
        )
        letter = self.letter("bug")
        self.env.deploy("2")
        self.env.retry(letter)
        self.gets("1", "2")

    def test_a_release_with_another_step_cannot_resume(self):
        script = [["only", "1", step("a", KEY)], ["only", "2", step("b", KEY)], ["only", "1", ["fail", "bug"]]]
        self.says(["tell", self.a, script, BRIEF])
        letter = self.letter("bug")
        self.env.deploy("2")
        self.is_refused("cannot resume a suspended handler", self.env.retry, letter)

    def test_an_erasure_cancels_a_failing_step(self):
        self.says(["tell", self.a, [["send", "begun"], step("a", AWAY), ["note"]]])
        self.gets("begun")
        self.env.erase("alice")
        self.has_notes(self.a, CANCELLED)

    def test_many_steps_mix_with_state_rows_effects_and_questions(self):
        round = [step("a", RELEASE), ["note"], ["put", "k", "v"], step("b", KEY), ["find", "k"], ["note"]]
        self.says(
            *round * 20, ["effect", "e"], *round, ["ask"], ["note"], *round, ["call", self.a, []], *round, NOTES, SAY
        )
        self.gets("Text?")
        self.env.send("alice", "!", "text")
        self.gets("1v" * 21 + "!1v1v")
        self.env.replay(self.alice)

    def test_a_write_to_an_early_state_is_noticed_after_many_steps(self):
        steps = [step("a", KEY), ["note", "x"]] * 300
        self.fails(
            "was written to after it",
            ["note", "x"],
            ["hold_state"],
            *steps,
            ["write_held_state", "lost"],
            step("a", KEY),
        )

    def test_a_handler_that_has_read_its_file_takes_a_step(self):
        self.env.send_file("alice", json.dumps([step("a", RELEASE), SAY]))
        self.gets("1")


class StepClockRules(Scenario):
    def test_steps_survive_crashes(self):
        for seed in range(1, 6):
            self.reset("conformer", seed)
            self.says(*[["all", [run("a", ["fill", 1]), run("b", RELEASE)]], ["note"]] * 25, NOTES, SAY)
            self.gets("x,1" * 25)


class StepProcessRules:
    """For a node. They use NodeRules.log_with."""

    def test_a_step_that_blocks_times_out_and_delays_nobody(self):
        self.says(["tell", self.a, [["send", "begun"], step("a", ["block"]), SEND]])
        self.gets("begun")
        self.says(
            step("b", ["block"], timeout_ms=50, attempts=2), SAY, step("c", RELEASE), SAY, ["cancel_work", self.a]
        )
        self.gets('late: The step "b" failed: it took longer than 50 ms', "1", CANCELLED)

    def test_a_step_that_blocks_the_event_loop_does_not_block_others_for_long(self):
        blocks = step("a", ["block_loop"], timeout_ms=200, attempts=1)
        self.says(
            ["tell", self.a, [blocks]], ["tell", self.a, [step("b", ["until_stopped", self.a], attempts=1), SEND]]
        )
        self.log_with(self.a + " runs")
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED)

    def test_a_secret_is_not_recorded(self):
        def set_secret(text):
            (file := self.env.node.data.parent / "secret").write_text(text)
            self.env.order("bot", "config", self.env.name, "--secret", f"{self.a}=@{file}")

        set_secret("the old one")
        read = [["setting", self.a], SEND]
        self.says(*read, step("a", ["required_setting", self.b]), *read)
        self.gets("the old one")
        set_secret("the new one")
        self.env.configure(self.b, "set")
        self.gets("the new one")

    def test_a_running_step_is_told_to_stop(self):
        self.says(["tell", self.a, [step("a", ["until_stopped", self.a]), SEND]])
        self.log_with(self.a + " runs")
        self.env.deploy("2")
        self.says(["cancel_work", self.a])
        self.gets(CANCELLED)
        self.assertEqual(self.log_with(self.a + " stopped").count(self.a + " runs"), 1)

    def test_a_step_that_ends_its_process_fails_alone(self):
        self.says(
            ["all", [run("a", ["crash"], attempts=1), *[run("b", RELEASE, attempts=1)] * 2], CATCH], OUTCOMES, SAY
        )
        self.gets('failed: The step "a" failed: its process has ended with exit code 3,1,1')

    def test_a_handler_is_not_replayed_for_each_step(self):
        self.says(["print", self.a], ["repeat", 50, step("a", KEY)], ["print", self.b], ["say", "done"])
        self.gets("done")
        # It runs once for its first turn, and once for all steps. On a busy machine, the node may discard up to five turns
        # that it has offered with a step. Each costs one more run, and the first of them two.
        self.assertIn(self.log_with(self.b).count(self.a), range(2, 9))
