"""The commands for bots with only a grant and a TLS address."""
import json
import pathlib
import random
import tempfile
import unittest

from tests.system.support.node import Node, make_certificate
from tests.system.support.processes import wait_for
from tests.system.support.talking import Talking, lines
from tests.system.support.till import release_of_till

READS = (
    "bot stats {}", "bot releases {}", "bot tail {}", "bot dead-letters {}", "bot config {}", "bot state {} --user ci",
    "actor list {}", "actor state {} cart/1", "actor tail {} cart/1", "actor query {} cart/1 state",
    "actor export {} cart", "invocation list {}",
)  # fmt: skip
CHANGES = (
    "bot deploy {}.py", "bot rollback {} --release 1", "bot config {} a=b", "bot pause {}", "bot resume {}",
    "bot retry {} 1", "bot drop {} 1", "bot move {} --all", "bot cancel {} --actor cart/1", "bot remove {} --yes",
    "actor stop {} cart/1", "actor resume {} cart/1", "actor set {} cart/1", "actor call {} cart/1 Add 1",
    "actor delete {} cart/1",
)  # fmt: skip


class Remote(Talking):
    def setUp(self):
        tls = make_certificate(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.node = self.enterContext(Node({f"listen.{key}": value for key, value in tls.items()}))
        self.signet, self.here = self.node.signet, self.node.directory
        self.address = "--node", f"mqtts://127.0.0.1:{self.node.ports['mqtts']}", "--ca", tls["certificate"]
        self.signet("id", "new", "ci")
        self.signet("id", "publish", "ci", *self.address)

    def remote(self, *words, input="{}", check=True):
        return self.signet(*words, "--as", "ci", *self.address, "--json", input=input, check=check)

    def ask(self, *words, **more):
        return lines(self.remote(*words, **more))

    def refusal(self, *words):
        done = self.remote(*words, check=False)
        self.assertEqual(lines(done)[-1].get("error"), "not_authorized", (words, done.stdout, done.stderr))
        return done.stderr

    def check_refused(self, commands, bot):
        for command in commands:
            self.refusal(*command.format(bot).split())

    def grant(self, *words):
        self.order("monitor", "grant", "ci", "--bot", "till", *words)

    def test_a_bad_release_is_deployed_found_rolled_back_and_repaired(self):
        self.grant("--role", "full")
        self.ask("bot", "deploy", release_of_till(self.here))
        for key in "123":
            self.ask("actor", "call", "till", f"cart/{key}", "Add", 5)
        self.ask("bot", "deploy", release_of_till(self.here, factor=-10))
        for key in "13":
            self.ask("actor", "call", "till", f"cart/{key}", "Add", 2)
            link = self.send("ci", "till", f"{key} Break 0")["link"]
        wait_for("the letters", lambda: len(self.ask("bot", "dead-letters", "till")[0]) == 2)
        self.assertIn("AssertionError", self.remote("trace", link).stdout)

        damaged = [each for each in self.ask("actor", "export", "till", "cart") if each["state"]["total"] < 0]
        self.assertEqual(sorted(each["key"] for each in damaged), ["1", "3"])
        self.ask("bot", "rollback", "till")
        for each in damaged:
            self.ask("actor", "set", "till", f"cart/{each['key']}", "--if-turn", each["turn"], input='{"total": 7}')
        self.ask("bot", "retry", "till", "--all")
        wait_for("the retries", lambda: not self.ask("bot", "dead-letters", "till")[0])
        totals = {each["key"]: each["state"]["total"] for each in self.ask("actor", "export", "till", "cart")}
        self.assertEqual(totals, {"1": 107, "2": 5, "3": 107})

        audit = {(each["subject"], each["detail"]) for each in self.node.events("remote_command")}
        actions = "deploy", "call", "release", "set", "retry"
        self.assertEqual(audit, {(self.permalink_of("ci"), f"{each} till") for each in actions})
        self.assertIn(f'"operator":"{self.permalink_of("ci")}"', json.dumps(self.node.log(), separators=",:"))

    def test_each_command_is_refused_without_a_grant_for_its_bot(self):
        links = {}
        for name in "till", "other":
            self.order("bot", "deploy", release_of_till(self.here, name))
            self.order("actor", "call", name, "cart/1", "Add", 1)
            links[name] = self.send("ci", name, "2 Add 1")["link"]
        self.order("monitor", "grant", "ci")
        self.check_refused(("bot list", f"trace {links['till']}", "bot stats till", "actor set till cart/1"), "till")

        self.grant()
        for command in READS:
            self.remote(*command.format("till").split())
        self.check_refused(CHANGES[:1] + CHANGES[2:], "till")
        self.assertEqual([each["name"] for each in self.ask("bot", "list")[0]], ["till"])
        self.assertIn("granted", self.remote("trace", links["other"], check=False).stderr)
        self.assertIn("give the name", self.remote("invocation", "list", check=False).stderr)

        self.grant("--role", "full")
        self.check_refused(READS + CHANGES, "other")
        self.order("monitor", "revoke", "ci")
        self.check_refused(READS + CHANGES, "till")
        self.assertEqual([each["ends_ms"] for each in self.order("monitor", "list")[0]], [None, None])
        for name in "till", "other":
            self.assertEqual(self.order("actor", "state", name, "cart/1")[0]["turn"], 1)

    def test_a_grant_cannot_widen_the_sandbox(self):
        self.grant("--role", "full")
        online = '{"network": True}'
        self.order("bot", "deploy", release_of_till(self.here, options=online), "--allow-network")
        self.ask("bot", "deploy", release_of_till(self.here, factor=2, options=online), "--allow-network")
        self.ask("bot", "deploy", release_of_till(self.here))
        self.assertIn("network", self.refusal("bot", "rollback", "till"))
        self.refusal("bot", "deploy", release_of_till(self.here, options=online), "--allow-network")
        self.assertIn(
            "memory", self.refusal("bot", "deploy", release_of_till(self.here, options='{"memory_mib": 512}'))
        )
        for words in ("--allow-host", "a.example"), ("--allow-address", "127.0.0.1"), ("--allow-client", "backend=ci"):
            self.refusal("bot", "config", "till", *words)

    def test_an_owner_signs_a_remote_deployment_of_several_parts(self):
        self.grant("--role", "full")
        self.order("bot", "deploy", release_of_till(self.here), "--as", "ci")
        project = self.here / "project"
        project.mkdir()
        release_of_till(project, factor=3).rename(project / "bot.py")
        (project / "data").write_bytes(random.Random(1).randbytes(1_200_000))
        self.ask("bot", "deploy", project)
        self.assertEqual(json.loads(self.ask("actor", "call", "till", "cart/1", "Add", 1)[0]["text"]), {"total": 3})


if __name__ == "__main__":
    unittest.main()
