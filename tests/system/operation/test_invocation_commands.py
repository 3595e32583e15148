"""signet invocation and signet trace, on real nodes."""
import unittest
from typing import Any

from tests.system.support.desk import PROGRAM, Desk, line_of
from tests.system.support.operating import Operating
from tests.system.support.processes import wait_for

STATES = {
    "sleeping": "sleeping",
    "waiting": "waiting",
    "calling": "calling",
    "running": "running",
    "retrying": "retrying",
    "failing": "retrying",
    "outage": "retrying",
}


class Invocations(Desk, Operating):
    def outline(self, link):
        return [
            (each["depth"], each["kind"], each["actor"].split("/")[0]) for each in self.order("trace", link)[0]["rows"]
        ]

    def test_a_follower_shows_and_kills_each_state(self):
        self.found("abc")
        self.order("bot", "deploy", PROGRAM)
        self.node = self.cluster.followers()[0]
        shown = {mode: self.start(mode, state=state) for mode, state in STATES.items()}
        self.assertEqual(
            [shown[mode]["waits_for"] for mode in ("waiting", "calling", "running", "retrying")],
            [["signal Go"], ["call job/calling-callee"], ["step slow"], ["step charge"]],
        )
        for mode, place in ("retrying", "the step"), ("outage", "the step"), ("failing", "the handler"):
            self.assertIn(f"desk_bot.py:{line_of(place)} ", shown[mode]["last_failure"]["line"])
            self.assertNotIn("message", shown[mode]["last_failure"])
        self.cluster.leader().kill()
        (self.node,) = self.cluster.followers()  # the first one may have been elected, and killed
        for mode in STATES:
            with self.subTest(mode):
                (killed,) = self.order("invocation", "kill", "desk", f"job/{mode}")
                (letter,) = self.order("invocation", "show", "desk", "--letter", killed["letter"])
                self.assertEqual((letter["state"], letter["id"]), ("dead", shown[mode]["id"]))
                self.send("bob", "desk", f"call idle {mode}")
        self.wait_for_messages("bob", len(STATES))
        self.assertEqual(len(self.inbox("bob")), len(STATES))
        self.assertEqual([each["actor"] for each in self.listed() if each["state"] != "dead"], ["job/calling-callee"])
        self.assertIn("no invocation in progress", self.try_order("invocation", "kill", "desk", "job/waiting").stderr)
        letters = {each["actor"]: each["letter"] for each in self.listed("--state", "dead")}
        self.assertIn(
            "the kill has ended its wait", self.try_order("bot", "retry", "desk", letters["job/running"]).stderr
        )
        self.order("bot", "retry", "desk", letters["job/failing"])
        self.wait_for_state("job/failing", "retrying")
        self.node.stop()
        self.assertIn("OK", self.signet("verify", self.node.data).stdout)

    def test_a_kill_during_the_turn_of_a_cancellation_ends_the_next_wait(self):
        self.found_with_bot(PROGRAM)
        self.start("stubborn", "x", "waiting")
        self.order("bot", "cancel", "desk", "--actor", "job/x")
        self.order("actor", "stop", "desk", "job/x")  # so that the command does not repeat its request
        self.order("invocation", "kill", "desk", "job/x")
        self.order("actor", "resume", "desk", "job/x")
        self.wait_for_state("job/x", "dead")

    def test_recorded_steps_reach_their_handler_before_a_cancellation(self):
        self.found_with_bot(PROGRAM)
        for number, who in enumerate(("alice", "bob"), 1):
            link = self.send(who, "desk", f"batch {who}")["link"]
            wait_for(
                "the steps", lambda: str(self.order("bot", "tail", "desk")).count("an item has begun") == 3 * number
            )
            self.order("actor", "stop", "desk", f"job/{who}")
            wait_for("their results", lambda: [each[1] for each in self.outline(link)].count("step") == 3)
            if who == "alice":
                self.order("bot", "cancel", "desk", "--actor", "job/alice")
            else:
                self.send("bob", "desk", "cancel bob")
                self.wait_for_messages("bob", 1)
            self.order("actor", "resume", "desk", f"job/{who}")
            wait_for("the end", lambda: not self.invocations())
            self.assertIn("batch 3 ", str(self.stored_inbox(who)))

    def test_a_killed_dialogue_becomes_one_dead_letter(self):
        self.found_with_bot(PROGRAM)
        self.send("alice", "desk", "ask")
        (waiting,) = wait_for("the question", self.invocations)
        self.order("invocation", "kill", "desk", waiting["actor"])
        self.send("alice", "desk", "call idle x")
        wait_for("the next reply", lambda: "idle 1 " in str(self.stored_inbox("alice")))
        self.assertEqual([each["state"] for each in self.listed()], ["dead"])

    def test_the_caller_of_a_killed_invocation_is_refused(self):
        self.found_with_bot(PROGRAM)
        self.start("call sleeping", "x", "sleeping")
        self.order("invocation", "kill", "desk", "job/x")
        self.assertIn(
            "could not be done",
            wait_for("a refusal", lambda: self.talk("inbox", "--as", "alice"))[0]["json"]["sentence"],
        )

    def test_pages_and_filters_also_after_a_restore(self):
        self.found_with_bot(PROGRAM)
        for number, mode in enumerate(["waiting", "sleeping", "dead", "waiting", "sleeping"]):
            self.start(mode, f"k{number}")
        whole = self.listed()
        self.assertEqual([each["actor"] for each in whole], [f"job/k{number}" for number in range(5)])
        self.order("backup", self.here / "backup", "--keys-kept-elsewhere")
        self.assertEqual(self.restore(self.here / "backup").returncode, 0)
        self.serving(self.node)
        (first,) = self.order("invocation", "list", "--limit", 2)
        self.assertEqual(first["invocations"] + self.listed("--after", first["after"]), whole)
        self.assertEqual(self.listed("desk", "--kind", "job", "--state", "sleeping"), whole[1::3])
        self.assertEqual(self.listed("--search", "k3"), [whole[3]])
        self.assertEqual(self.listed("--older-than", "1h") + self.listed("--kind", "user"), [])
        self.assertIn("must be running", self.try_order("invocation", "list", "--state", "stuck").stderr)
        self.order("bot", "drop", "desk", whole[2]["letter"])
        self.assertEqual(self.listed("--state", "dead"), [])

    def test_finished_invocations_are_listed_with_their_contents_until_these_are_erased(self) -> None:
        def shown(actor: str, state: str) -> dict[str, Any]:
            record = self.wait_for_state(actor, state)["record"]
            return dict(self.order("invocation", "show", "desk", "--record", record)[0])

        self.found_with_bot(PROGRAM)
        self.start("call waiting", "x", "waiting", who="him")
        self.order("bot", "cancel", "desk", "--actor", "job/x")
        cancelled = shown("job/x", "cancelled")
        self.assertEqual(cancelled["input"], {"kind": "call", "type": "text", "text": "waiting"})
        self.assertEqual([each["kind"] for each in cancelled["results"]], ["refusal"])
        self.start("call refuse", "no", "refused", who="bob")
        self.start("call idle", "yes", "done")
        self.wait_for_messages("alice", 1)
        done = shown(f"user/{self.permalink_of('alice')}", "done")
        self.assertEqual(done["input"]["text"], "call idle yes")
        self.assertRegex(done["results"][0]["text"], "^idle 1 ")
        self.assertIn(
            "message text: call idle yes",
            self.try_order("invocation", "show", "desk", "--record", done["record"]).stdout,
        )

        for key in "abc":
            self.start("dead", key)
        self.order("bot", "drop", "desk", 1)
        failed = self.listed("--state", "failed", "--kind", "job")
        self.assertEqual(
            [(each["actor"], each.get("letter")) for each in failed], [("job/c", 3), ("job/b", 2), ("job/a", None)]
        )
        page = self.try_order("invocation", "list", "--state", "failed", "--kind", "job", "--limit", 2, "--json")
        self.assertEqual(
            self.listed("--state", "failed", "--kind", "job", "--after", page.stderr.split()[-1]), failed[2:]
        )
        count = len(self.listed("--state", "failed"))
        self.assertEqual(self.order("bot", "stats", "desk")[0]["failed_invocations"], count)
        self.assertIn(f"failed invocations {count}", self.try_order("status").stdout)

        him = self.permalink_of("him")
        self.order("member", "erase", him)
        self.assertEqual(shown("job/x", "cancelled")["input"], {"kind": "call", "type": ""})
        for state in "done", "refused", "cancelled", "failed":
            self.assertEqual(self.listed("--state", state, "--search", him), [])
        for record in "0.0", "1.0", "x", done["record"] + "000":
            self.assertIn(
                "no finished invocation", self.try_order("invocation", "show", "desk", "--record", record).stderr
            )
        self.order("bot", "remove", "desk", "--yes")
        self.order("bot", "deploy", PROGRAM)
        self.assertEqual(self.listed("--state", "done") + self.listed("--state", "failed"), [])
        self.node.stop()
        self.node.verify()

    def test_a_trace_follows_a_message_through_a_call(self):
        self.found_with_bot(PROGRAM)
        link = self.send("alice", "desk", "call idle x")["link"]
        self.send("bob", "desk", "call idle x")
        self.wait_for_messages("alice", 1)
        turns = [each for each in self.outline(link) if each[1] != "mail"]
        self.assertEqual(turns, [(0, "turn", "user"), (1, "turn", "job"), (1, "turn", "user"), (2, "reply", "user")])
        self.assertEqual(self.outline(self.order("trace", link)[0]["trace_id"]), self.outline(link))
        self.assertIn("no turn of this trace", self.try_order("trace", "0" * 63 + "1").stderr)

    def test_a_trace_says_what_retention_has_removed(self):
        self.found_with_bot(PROGRAM)
        waiting = self.start("waiting")
        self.order("retention", "set", "--turns", "1s", "--read", "1s", "--records", "1s", "--yes")
        self.wait_for_pruning()

        def is_removed():
            self.send("bob", "bob", "more records")
            shown = self.try_order("trace", waiting["trace"])
            return "retention has removed" in shown.stdout + shown.stderr

        wait_for("the removal", is_removed, 90)
        self.assertEqual(self.listed(), [waiting])
        self.order("invocation", "kill", "desk", "job/waiting")
        self.assertEqual(self.outline(waiting["trace"])[0], (0, "gap", ""))

    def test_erasure_and_removal_leave_no_invocation(self):
        self.found_with_bot(PROGRAM)
        self.start("call sleeping", "x", "sleeping", who="him")
        (conversation,) = self.listed("--kind", "user")
        self.order("member", "erase", conversation["actor"].removeprefix("user/"))
        wait_for("the report of the caller", lambda: [each["state"] for each in self.invocations()] == ["dead"])
        self.start("sleeping")
        self.order("bot", "remove", "desk", "--yes")
        wait_for("an empty list", lambda: not self.invocations())


if __name__ == "__main__":
    unittest.main()
