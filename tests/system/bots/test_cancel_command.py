"""signet bot cancel, and how the commands show the timers that a node sets for itself."""
import json
import unittest

from tests.system.bots.inquiring import Inquiring, in_an_hour, sleep, tell

from tests.system.support.cluster import wait_for

CANCELLED = "The invocation was cancelled."


class CancelCommand(Inquiring):
    def setUp(self) -> None:
        self.found_with_inquirer()

    def actor(self, name: str) -> dict:
        return json.loads(self.try_order("actor", "state", "inquirer", name, "--json").stdout)

    def shown(self, name: str) -> str:
        return self.try_order("actor", "state", "inquirer", name).stdout

    def timers(self, name: str) -> list[str]:
        return sorted(each["name"] for each in self.actor(name).get("timers", ()))

    def test_a_cancellation_waits_for_a_paused_actor_and_counts_once(self) -> None:
        self.turn(mail=[tell("cell/x", sleep())])
        wait_for("the sleep", lambda: self.timers("cell/x") == ["signet:call"])
        self.assertIn("waits for the end of a sleep", self.shown("cell/x"))
        self.order("actor", "stop", "inquirer", "cell/x")
        index = self.order("bot", "cancel", "inquirer", "--actor", "cell/x")[0]["index"]
        self.assertIn("cancellation requested", self.try_order("bot", "cancel", "inquirer", "--actor", "cell/x").stdout)
        self.assertEqual(self.timers("cell/x"), ["signet:call", "signet:cancel"])
        self.assertIn("a cancellation is pending", self.shown("cell/x"))
        self.assertEqual(self.node.log(index)[0]["entry"]["order"], "cancel")
        self.order("actor", "resume", "inquirer", "cell/x")
        wait_for("the cancellation", lambda: self.actor("cell/x")["state"] == CANCELLED)
        self.assertEqual((self.timers("cell/x"), self.actor("cell/x")["turn"]), ([], 2))

    def test_nothing_is_cancelled_where_nothing_is_suspended(self) -> None:
        for words, code in (["--actor", "cell/x"], 1), (["--user", "alice"], 1), ([], 73):
            refused = self.try_order("bot", "cancel", "inquirer", *words)
            self.assertEqual(refused.returncode, code, refused.stderr)
            self.assertIn("no invocation is suspended" if words else "exactly one of --actor", refused.stderr)

    def test_erasure_deletes_a_pending_cancellation_and_a_delayed_tell(self) -> None:
        def conversation() -> dict:
            return self.order("bot", "state", "inquirer", "--user", "alice")[0]

        question = {"awaits": "text", "deadline_ms": in_an_hour(), "fingerprint": ""}
        self.turn(mail=[tell("cell/x", {"state": "personal"}, due_ms=in_an_hour())], journal=question)
        wait_for("the delayed tell", lambda: self.timers("cell/x") == ["signet:tell"])
        self.order("bot", "pause", "inquirer")
        self.order("bot", "cancel", "inquirer", "--user", "alice")
        self.assertEqual(sorted(each["name"] for each in conversation()["timers"]), ["signet:ask", "signet:cancel"])
        self.order("member", "erase", conversation()["user"])
        self.assertEqual(conversation()["timers"], [])
        self.assertIn("a delayed tell that was erased", self.shown("cell/x"))
        self.node.stop()
        self.node.verify()

    def test_the_commands_explain_groups_delayed_tells_and_schedules(self) -> None:
        schedules = [{"name": "poll", "every_ms": 3_600_000}, {"name": "year", "cron": "0 3 1 1 *", "zone": "UTC"}]
        self.turn(mail=[tell("cell/x", {"timers": schedules}), tell("cell/x", {}, due_ms=in_an_hour())])
        self.turn(mail=[tell("cell/a", sleep()), tell("cell/b", sleep())])
        calls = [
            {"kind": "call", "actor": name, "call": 1 + (member << 40), "deadline_ms": in_an_hour(), "text": "{}"}
            for member, name in enumerate(("cell/a", "cell/b"))
        ]
        group = {"mail": calls, "journal": {**sleep()["journal"], "callees": ["/cell/a", "/cell/b"]}}
        self.turn(mail=[tell("cell/group", group)])
        wait_for("the timers", lambda: self.timers("cell/x") == ["poll", "signet:tell", "year"])
        wait_for("the waits", lambda: all(self.timers(f"cell/{key}") for key in ("a", "b", "group")))
        for text in "(repeats: every 1 hour)", "(repeats: cron 0 3 1 1 * in UTC)", "(a delayed tell from user/":
            self.assertIn(text, self.shown("cell/x"))
        self.assertNotIn("tables", self.actor("cell/x"))
        self.assertIn("waits for the answer of cell/a\n  waits for the answer of cell/b\n", self.shown("cell/group"))
        self.assertEqual(self.actor("cell/group")["invocation"]["callees"], ["cell/a", "cell/b"])
        deleted = self.order("bot", "remove", "inquirer", "--yes")[0]["deleted"]
        self.assertEqual([deleted[each] for each in ("timers", "mail", "invocations", "rows")], [2, 3, 3, 0])


if __name__ == "__main__":
    unittest.main()
