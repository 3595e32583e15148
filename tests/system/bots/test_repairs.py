"""signet actor export, set, call and delete, and the versions of states."""
import json
import unittest

from tests.system.support.forensics import count_marks
from tests.system.support.operating import Operating
from tests.system.support.processes import wait_for
from tests.system.support.talking import lines
from tests.system.support.till import TILL, release_of_till


class Repairing(Operating):
    def actor(self, verb, key, *words, input=None, check=True):
        return self.signet(
            "actor", verb, "till", f"cart/{key}", *words, "--data", self.node.data, input=input, check=check
        )

    def set(self, key, state, *words, check=True):
        return self.actor("set", key, *words, input=json.dumps(state), check=check)

    def add(self, key, amount):
        return json.loads(self.actor("call", key, "Add", amount).stdout)["total"]

    def exported(self, *words):
        return {each.pop("key"): each for each in self.order("actor", "export", "till", "cart", *words)}

    def shown(self, key):
        return self.order("actor", "state", "till", f"cart/{key}")[0]

    def wait_for_total(self, key, total):
        wait_for(f"the total {total}", lambda: self.exported().get(key, {}).get("state") == {"total": total})


class Repairs(Repairing):
    def setUp(self):
        self.found_with_bot(TILL)

    def test_a_stopped_actor_is_called_and_set_and_its_letter_is_retried(self):
        self.set("7", {"total": -5})
        for text in "7 Break 0", "7 Add 1":
            self.send("alice", "till", text)
        wait_for("the stop", lambda: self.shown("7")["status"] == "stopped")
        self.assertEqual(self.order("invocation", "show", "till", "--letter", 1)[0]["input"]["type"], "Break")
        self.assertEqual(self.add("7", 2), -3)
        self.set("7", {"total": 10})
        self.assertEqual((self.shown("7")["status"], self.shown("7")["waiting"]), ("stopped", 1))
        self.order("bot", "retry", "till", 1)
        self.wait_for_total("7", 111)
        self.signet("replay", "--bot", "till", "--actor", "cart/7", "--data", self.node.data)
        self.assertIn(self.node.node_key, self.signet("log", self.node.data, "--json").stdout.partition("operator")[2])
        self.node.stop()
        self.assertEqual(self.node.verify()["findings"], [])

    def test_a_state_is_set_only_at_the_given_turn_and_keeps_its_numbers(self):
        self.actor(
            "set",
            r"a\, b,#3",
            "--if-turn",
            0,
            input='\ufeff{\n "total": 1,\n "id": 123456789012345678901234567890, "s": "a \\" b"\n}',
        )
        text = self.signet("actor", "export", "till", "cart", "--data", self.node.data).stdout
        state = {"total": 1, "id": 123456789012345678901234567890, "s": 'a " b'}
        self.assertEqual(json.loads(text), {"key": r"a\, b,#3", "turn": 1, "state": state})
        self.set("1", {"total": 1})
        self.add("1", 1)
        self.assertIn("at turn 2, not 1", self.set("1", {"total": 0}, "--if-turn", 1, check=False).stderr)
        self.set("1", {"total": 0}, "--if-turn", 2)
        self.assertEqual(self.add("1", 4), 4)

    def test_bad_input_changes_nothing(self):
        self.set("1", {"total": 1})
        line = self.signet("actor", "export", "till", "cart", "--data", self.node.data).stdout
        for text, reason in {
            "": "not one JSON",
            "1 2": "not one JSON",
            "null": "actor delete",
            line: "whole line",
            f'"{"x" * 70_000}"': "65,536",
        }.items():
            self.assertIn(reason, self.actor("set", "1", input=text, check=False).stderr)
        self.assertIn("kinds are: cart", self.try_order("actor", "export", "till", "carts").stderr)
        self.assertIn("kinds are: cart", self.try_order("actor", "call", "till", "carts/1", "Add").stderr)
        self.assertIn("no actor cart/2", self.actor("delete", "2", check=False).stderr)
        self.assertIn("must be JSON", self.actor("call", "1", "Add", "{", check=False).stderr)
        self.assertEqual(self.exported(), {"1": {"turn": 1, "state": {"total": 1}}})

    def test_a_call_reports_a_refusal_and_a_failure_and_is_erased_with_its_person(self):
        for type, reason in ("Refuse", "refused: Not now."), ("Other", "no handler"), ("Check", "dead-letters till"):
            done = self.actor("call", "1", type, check=False)
            self.assertEqual((done.returncode, reason in done.stderr), (1, True), done.stderr)
        self.assertEqual(self.actor("call", "2", "Who").stdout, "None\n")
        self.actor("call", "2", "Note", '"his secret"', "--about", "him")
        self.assertEqual(self.exported("--tables")["2"]["tables"]["notes"][0]["about"], self.permalink_of("him"))
        self.assertGreater(count_marks(self.node.data, b"his secret"), 0)
        self.order("member", "erase", "him")
        wait_for("the erasure", lambda: count_marks(self.node.data, b"his secret") == 0)

    def test_a_call_survives_a_crash_and_runs_once(self):
        self.order("bot", "pause", "till")
        self.assertIn("do not repeat it", self.actor("call", "1", "Add", 5, "--timeout", 0, check=False).stderr)
        self.node.kill()
        self.serving(self.node)
        self.order("bot", "resume", "till")
        self.assertEqual(self.add("1", 1), 6)

    def test_a_suspended_handler_sees_the_new_state(self):
        self.actor("call", "1", "Wait")
        self.assertIn("suspended", self.actor("delete", "1", check=False).stderr)
        self.set("1", {"total": 40})
        self.actor("call", "1", "Go")
        self.wait_for_total("1", 41)
        self.signet("replay", "--bot", "till", "--actor", "cart/1", "--data", self.node.data)

    def test_large_tables_are_exported_and_deleted_in_parts(self):
        for first in range(0, 2400, 200):
            self.actor("call", "big", "Fill", f"[{first},200]")
        self.add("small", 1)
        tables = self.exported("--tables")["big"]["tables"]
        self.assertEqual([row["key"] for row in tables["odd"]], [f"#{number}" for number in range(1, 2400, 2)])
        self.assertEqual(len(tables["even"]), 1200)
        self.assertIn("signet actor stop", self.actor("delete", "big", check=False).stderr)
        for verb in "stop", "delete", "resume":
            self.actor(verb, "big")
        self.assertEqual(self.shown("big")["timers"], [])
        self.assertEqual(self.exported("--tables"), {"small": {"turn": 1, "state": {"total": 1}, "tables": {}}})
        self.assertEqual([each["actor"] for each in self.order("actor", "list", "till")], ["cart/small"])

    def test_an_export_does_not_see_later_changes(self):
        for key in range(12):
            self.set(key, {"total": 1, "padding": "x" * 60_000})
        part = self.node.admin("/actors", "export", bot="till", kind="cart")
        text = part["text"]
        self.assertLess(len(text), 400_000)
        for key in range(13):
            self.add(key, 1)
        while part["snapshot"]:
            part = self.node.admin("/actors", "export", bot="till", kind="cart", snapshot=part["snapshot"])
            text += part["text"]
        self.assertEqual([json.loads(line)["state"]["total"] for line in text.splitlines()], [1] * 12)

    def test_a_rollback_returns_to_the_good_release_however_many_fixes_have_failed(self):
        (good,) = self.order("bot", "releases", "till")[0]
        for factor in range(2, 8):
            self.order("bot", "deploy", release_of_till(self.here, factor=factor))
            self.assertEqual(self.order("bot", "rollback", "till")[0]["release"], good["release"])
        self.assertEqual(self.add("1", 1), 1)
        marks = [each["rolled_back"] for each in self.order("bot", "releases", "till")[0]]
        self.assertEqual(marks, [False] + [True] * 5)

    def test_an_older_state_is_migrated_and_a_newer_one_is_not_misread(self):
        self.add("1", 3)
        form = '{"version": 2, "migrate": lambda state, version: {"total": 100 * version * state["total"]}}'
        self.order("bot", "deploy", release_of_till(self.here, form=form))
        self.assertEqual([self.add("1", 1), self.add("1", 1)], [301, 302])
        self.assertEqual(self.exported()["1"]["state"], {"$version": 2, "$state": {"total": 302}})
        self.assertIn("has a version", self.set("1", {"total": 3}, check=False).stderr)
        self.assertIn("has a version", self.set("new", {"total": 3}, check=False).stderr)
        self.assertIn("up to version 2", self.set("new", {"$version": 3, "$state": {}}, check=False).stderr)
        self.assertIn("states of version 2", self.try_order("bot", "rollback", "till").stderr)
        self.assertIn("version 2", self.actor("call", "1", "Check", check=False).stderr)
        self.set("1", {"$version": 1, "$state": {"total": 3}})
        self.assertEqual(self.add("1", 1), 4)


class InACluster(Repairing):
    def test_edits_at_a_follower_and_concurrent_turns_each_count_once(self):
        self.found("abc")
        self.order("bot", "deploy", TILL)
        self.node = self.cluster.followers()[0]
        self.add("1", 0)
        edits = 0
        for _ in range(10):
            self.send("alice", "till", "1 Add 1")
            now = self.exported()["1"]
            done = self.set(
                "1", {"total": now["state"]["total"] + 100}, "--if-turn", now["turn"], "--json", check=False
            )
            edits += "turn" in lines(done)[0]
        self.cluster.leader().kill()
        self.wait_for_total("1", 10 + 100 * edits)
        self.assertEqual(self.add("1", 1), 11 + 100 * edits)


if __name__ == "__main__":
    unittest.main()
