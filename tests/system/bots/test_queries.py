"""Read-only queries on real nodes: who can ask, what they see, and what a faulty handler can affect."""
import json
import shutil
import unittest

from tests.system.bots.inquiring import Inquiring, sleep, tell

from tests.system.client.signet_client.client import QUERY, ROLES, Client
from tests.system.support.cluster import wait_for
from tests.system.support.visitors import batch


class QueryTest(Inquiring):
    def client(self, node=None) -> Client:
        client = self.attach(node or self.node, topics=[*ROLES, QUERY])
        client.to_bot = client.lane(bytes.fromhex(self.bot))
        return client

    def ask(self, client: Client, name: str, **fields: object) -> dict:
        answer = client.ask_desk(QUERY, **{"bot": self.bot, "name": name, **fields})
        return {key: value for key, value in answer.items() if key in ("text", "refusal", "failed", "error")}

    def converse(self, client: Client, **result: object) -> str:
        """Runs a turn with this result, and returns its reply."""
        text = json.dumps({"send": [{"text": "done"}], **result})
        client.send(batch(client, client.to_bot, text.encode()))
        return client.messages(1)[0]["content"].decode()

    def bot_log(self) -> str:
        return self.node.bot_log_text("inquirer")


class OneNode(QueryTest):
    def setUp(self) -> None:
        self.found_with_inquirer()

    def test_a_query_reads_a_suspended_and_paused_actor_and_writes_nothing(self) -> None:
        self.turn(mail=[tell("cell/x", {"state": "asleep", "rows": [{"key": "t/a", "value": 1}], **sleep()})])
        wait_for("the state", lambda: self.inspect("cell/x", "state") == {"type": "text", "text": '"asleep"'})
        self.order("actor", "stop", "inquirer", "cell/x")
        self.order("bot", "pause", "inquirer")
        client, before = self.client(), self.order("bot", "stats", "inquirer")[0]["turns"]
        self.assertEqual(self.ask(client, "rows", actor="cell/x"), {"text": '{"t/a": 1}'})
        self.assertEqual(self.ask(client, "state", actor="cell/new"), {"text": "null"})
        self.assertEqual(self.order("bot", "stats", "inquirer")[0]["turns"], before)
        self.assertEqual([each["actor"] for each in self.order("actor", "list", "inquirer")], ["cell/x"])

    def test_a_client_is_the_asker_and_reaches_no_other_conversation(self) -> None:
        owner, other = self.client(), self.client()
        self.converse(owner, state="private")
        own = owner.identity.permalink.hex()
        self.assertEqual(self.ask(owner, "state"), {"text": '"private"'})
        self.assertEqual(self.ask(owner, "asker", actor="cell/x", about="0" * 64), {"text": own})
        self.assertEqual(self.ask(other, "state"), {"text": "null"})
        for actor in f"user/{own}", f"user/{own.upper()}":
            self.assertEqual(self.ask(other, "state", actor=actor), {"error": "not_authorized"})
        self.assertEqual(self.inspect(f"user/{own}", "state")["text"], '"private"')
        self.assertEqual(self.inspect(f"user/{own}", "asker")["text"], "nobody")
        self.order("member", "erase", own)
        self.assertEqual(self.inspect(f"user/{own}", "state")["text"], "null")

    def test_wrong_requests_are_refused(self) -> None:
        client = self.client()
        for name, fields, error in (
            ("absent", {}, "not_found"),
            ("only", {}, "not_found"),
            ("cell/only", {}, "not_found"),
            ("echo", {"actor": "other/x"}, "not_found"),
            ("echo", {"actor": "cell"}, "not_found"),
            ("echo", {"actor": "cell/a\nb"}, "not_found"),
            ("echo", {"actor": "cell/" + "x" * 300}, "not_found"),
            ("echo", {"bot": client.identity.permalink.hex()}, "not_found"),
            ("echo", {"bot": "inquirer"}, "malformed"),
            ("echo", {"text": 1}, "malformed"),
        ):
            with self.subTest(name=name, **fields):
                self.assertEqual(self.ask(client, name, **fields), {"error": error})
        self.order("bot", "remove", "inquirer", "--yes")
        self.assertEqual(self.ask(client, "echo"), {"error": "not_found"})

    def test_the_commands_print_the_reply_or_fail(self) -> None:
        def query(*words: str) -> tuple[int, str, str]:
            done = self.try_talk("query", "inquirer", *words, "--as", "alice")
            return done.returncode, done.stdout, done.stderr

        def query_as_operator(*words: str) -> dict:
            return json.loads(self.try_order("actor", "query", "inquirer", *words, "--json").stdout)

        self.assertEqual(query("echo", "hello", "--actor", "cell/a,b"), (0, "cell/a\tb hello\n", ""))
        self.assertEqual(query("refuse", "No."), (1, "", "signet: the query was refused: No.\n"))
        self.assertEqual(query("refuse", "No.", "--json")[:2], (1, '{"refusal":"No."}\n'))
        self.assertIn('has no query "absent" for conversations', query("absent")[2])
        self.assertEqual(query("state", "--actor", "user/bob")[0], 73)
        self.assertEqual(query_as_operator("user/alice", "echo", "hello"), {"type": "text", "text": "hello"})
        self.assertEqual(query_as_operator("cell/x", "refuse", "No."), {"refusal": "No."})
        self.assertIn("is read-only", query_as_operator("cell/x", "result", '{"state": 1}')["failure"])
        self.assertIn('has no query "absent"', query_as_operator("cell/x", "absent")["context"])

    def test_a_result_with_any_effect_fails_and_changes_nothing(self) -> None:
        for result in (
            {"state": 1},
            {"rows": [{"key": "t/a", "value": 1}]},
            {"send": [{"to": self.bot, "text": "x"}]},
            {"mail": [tell("cell/y", {})]},
            {"mail": [{"kind": "cancel", "actor": "cell/y"}]},
            {"timers": [{"name": "t", "after_ms": 1}]},
            {"outside": [{"name": "n", "answer": "a"}]},
            {"begin": True},
            sleep(),
        ):
            with self.subTest(result):
                self.assertIn("is read-only", self.inspect("cell/x", "result", json.dumps(result))["failure"])
        for result, reason in (
            ({"mail": []}, "exactly one mail"),
            ({"mail": [{"kind": "answer", "actor": "", "base64": "_w"}]}, "not UTF-8"),
            ({"read": {"from": "a", "before": "b", "max": 1}}, "more than 256 reads"),
        ):
            self.assertIn(reason, self.inspect("cell/x", "result", json.dumps(result))["failure"])
        self.assertEqual([self.inspect("cell/x", name)["text"] for name in ("state", "rows")], ["null", "{}"])
        self.assertEqual(self.letters(), [])

    def test_only_the_operator_learns_why_a_query_has_failed_and_no_secret(self) -> None:
        (self.here / "token").write_text("a long secret")
        self.order("bot", "config", "inquirer", "--secret", f"token=@{self.here / 'token'}")
        client, failure = self.client(), json.dumps({"error": "bad: a long secret", "trace": "at a long secret"})
        self.assertEqual(self.ask(client, "setting", text="token"), {"text": "a long secret"})
        self.assertEqual(self.ask(client, "result", text=failure), {"failed": True})
        self.assertIn("bad: (secret)", self.inspect("cell/x", "result", failure)["failure"])
        wait_for("the log", lambda: "cell/x:   at (secret)" in self.bot_log())
        self.assertIn("cell/x: query result failed: bad: (secret)", self.bot_log())
        self.assertNotIn("long secret", self.bot_log())
        (self.here / "token").write_text(odd := 'an "odd\\one" für us')
        self.order("bot", "config", "inquirer", "--secret", f"token=@{self.here / 'token'}")
        failure = json.dumps({"error": f"{odd!r} {json.dumps(odd)} {json.dumps(odd, ensure_ascii=False)}"})
        self.assertEqual(self.inspect("cell/x", "result", failure)["failure"].count("(secret)"), 3)

    def test_a_handler_runs_a_query(self) -> None:
        client = self.client()
        asker = client.identity.permalink.hex()
        self.assertEqual(self.converse(client, ask=["cell/x", "asker", ""]), f"200\ntype:text\n\n{asker}")
        self.assertEqual(self.converse(client, ask=["cell/x", "refuse", "No."]), "400\n\nNo.")
        for ask in ["cell/x", "absent", ""], ["cell/x", "crash", ""], [f"user/{asker}", "state", ""]:
            self.turn(ask=ask)
        letters = wait_for("dead letters", lambda: len(found := self.letters()) == 3 and found)
        for letter, reason in zip(letters, ("has no query", "exit code 3", "not conversations")):
            self.assertIn(reason, letter["error"])

    def test_an_endless_query_fills_only_its_own_queue(self) -> None:
        client = self.client()
        for number in range(1000, 1016):
            client.publish(QUERY, json.dumps({"id": number, "bot": self.bot, "name": "hang"}).encode(), qos=0)
        self.assertEqual(self.ask(client, "echo"), {"error": "overloaded"})
        wait_for("the handler", lambda: "hanging" in self.bot_log())
        self.assertEqual(self.converse(client, ask=["cell/x", "version", ""]), "200\ntype:text\n\n1")
        self.assertEqual(self.inspect("cell/x", "version")["text"], "1")
        self.assertEqual(self.node.stop(), 0)

    def test_a_process_is_replaced_after_a_crash_a_deployment_and_a_timeout(self) -> None:
        client = self.client()
        self.assertEqual(self.ask(client, "crash"), {"failed": True})
        self.assertEqual(self.ask(client, "version"), {"text": "1"})
        self.deploy("2")
        self.assertEqual(self.ask(client, "version"), {"text": "2"})
        self.deploy("3", timeout_ms=2_000)
        self.assertEqual(self.ask(client, "hang"), {"failed": True})
        self.assertEqual(self.ask(client, "version"), {"text": "3"})
        wait_for("the reason", lambda: "query hang failed: it took longer than 2000 ms" in self.bot_log())

    def test_queries_work_while_a_full_disk_blocks_writes(self) -> None:
        self.turn(state="kept")
        alice = "user/" + self.permalink_of("alice")
        wait_for("the state", lambda: self.inspect(alice, "state")["text"] == '"kept"')
        self.node.stop()
        self.cluster.settings["storage"]["free_bytes_min"] = min(4 * shutil.disk_usage(self.here).free, 1 << 40)
        self.cluster.write()
        self.node.start()
        message = ("send", "--as", "alice", "--to", "bob", "refused", "--json")
        wait_for("the full disk", lambda: "disk_full" in self.try_talk(*message).stdout)
        self.assertEqual(self.inspect(alice, "state")["text"], '"kept"')
        self.assertEqual(self.talk("query", "inquirer", "state", "--as", "alice")[0]["text"], '"kept"')


class ThreeNodes(QueryTest):
    def test_a_follower_shows_what_it_has_delivered_and_answers_without_a_majority(self) -> None:
        self.found("abc")
        self.deploy()
        leader, (follower, other) = self.cluster.leader(), self.cluster.followers()
        client = self.client(follower)
        for number in range(20):
            self.converse(client, state=number)
            self.assertEqual(self.ask(client, "state"), {"text": str(number)})
        leader.kill()
        other.kill()
        wait_for("the loss of the majority", lambda: not follower.status().get("ready"))
        self.node = follower
        self.assertEqual(self.inspect(f"user/{client.identity.permalink.hex()}", "state")["text"], "19")
        self.assertEqual(self.ask(client, "state"), {"text": "19"})
        shown = self.try_order("actor", "query", "inquirer", f"user/{client.identity.permalink.hex()}", "state")
        self.assertIn("the reply may be out of date", shown.stderr)


if __name__ == "__main__":
    unittest.main()
