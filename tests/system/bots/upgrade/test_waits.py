"""Workflows in every kind of wait survive a rolling upgrade, and keep their idempotency keys. See test_suspended.py.

Those of the bot "pinned" finish on the previous SDK, and those of "moved" on this one. Dead letters are retried on this one.
"""
import collections
import json
import os
import pathlib
import socketserver
import threading
import time
import unittest
import unittest.mock

from tests.system.support.cluster import wait_for
from tests.system.support.operating import Operating

PROGRAM = pathlib.Path(__file__).with_name("waiting_bot.py")
BOTS = "pinned", "moved"
# Each workflow, and the operations that it has between "before" and "after". Polls are left out.
WORKFLOWS = {
    "step": ["hanging"],
    "failing_step": ["failing"],
    "effect": ["first", "failing"],
    "call": [],
    "group": ["first", "failing"],
    "sleep": [],
    "timeout": [],
    "signal": [],
    "callback": [],
    "delayed_tell": [],
    "schedule": [],
    "dead_letter": ["first"],
    "question": [],
}
POLLING = "sleep", "timeout", "delayed_tell", "schedule"
REQUEST = "--type", "signet.request", "--content-type", "application/vnd.signet.request", "--privacy", "off"


class Waits(Operating):
    def start_service(self):
        self.keys, self.is_upgraded = keys, is_upgraded = collections.defaultdict(list), threading.Event()

        class Service(socketserver.StreamRequestHandler):
            def handle(self):
                if not (line := self.rfile.readline().decode()):
                    return
                workflow, name, key = line.split()
                keys[workflow, name].append(key)
                if name == "hanging":
                    is_upgraded.wait()
                if name == "failing":
                    time.sleep(0.3)  # so that nodes also stop during an attempt
                if name != "failing" or is_upgraded.is_set():
                    self.wfile.write(b"1" if is_upgraded.is_set() else b"0")

        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Service))
        server.socket.listen(64)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.addCleanup(is_upgraded.set)
        self.port = server.server_address[1]

    def deploy(self, bot):
        (self.here / "waiting.py").write_text(PROGRAM.read_text().replace('"SETTINGS"', repr((bot, self.port))))
        self.order("bot", "deploy", self.here / "waiting.py", "--allow-network")

    def wait_for_level(self, level):
        wait_for("the level", lambda: all(each.replica().get("level") == level for each in self.cluster.members))

    def dead_letters(self, bot):
        return self.order("bot", "dead-letters", bot)[0]

    def has_reached_its_wait(self, bot, workflow):
        last = "poll1" if workflow in POLLING else ["before", *WORKFLOWS[workflow]][-1]
        return (f"{bot}/{workflow}", last) in self.keys

    def start_workflows(self, bot):
        """Returns the token of the callback."""
        self.deploy(bot)
        self.order("bot", "config", bot, f"callback_url=/{bot}")
        received = self.inbox_size("alice")
        self.send("alice", bot, "gate")
        self.wait_for_messages("alice", received + 1)
        self.order("actor", "stop", bot, "gate/closed")
        for workflow in WORKFLOWS:
            self.send("bob" if workflow == "question" else "alice", bot, workflow)
        wait_for("the waits", lambda: all(self.has_reached_its_wait(bot, each) for each in WORKFLOWS), 60)
        wait_for("the dead letter", lambda: self.dead_letters(bot))
        urls = wait_for("the callback", lambda: [each for each in self.stored_inbox("alice") if f"/{bot}/" in each])
        return urls[0].rpartition("/")[2]

    def end_waits(self, bot, token):
        self.order("actor", "resume", bot, "gate/closed")
        self.order("bot", "config", bot, "repaired=yes")
        (letter,) = self.dead_letters(bot)
        self.order("bot", "retry", bot, letter["letter"])
        self.send("alice", bot, "go")
        self.send("alice", bot, json.dumps({"callback": token}) + '\n"approved"', *REQUEST)
        self.send("bob", bot, "question")

    def finished(self):
        return [each for who in ("alice", "bob") for each in self.stored_inbox(who) if each.startswith(BOTS)]

    def check_keys(self):
        for (workflow, name), keys in self.keys.items():
            self.assertEqual(len(set(keys)), 1, f"{name} of {workflow} has one key")
            if name in ("before", "first", "after", "last"):
                self.assertEqual(len(keys), 1, f"{name} of {workflow} has run once")
        self.assertEqual(len({keys[0] for keys in self.keys.values()}), len(self.keys), "no key is shared")
        self.assertCountEqual(
            [each for each in self.keys if not each[1].startswith("poll")],
            [
                (f"{bot}/{workflow}", name)
                for bot in BOTS
                for workflow, names in WORKFLOWS.items()
                for name in ("before", *names, "after", "last")
            ],
        )

    def test_every_workflow_finishes_once(self):
        newer = os.environ["SIGNET_BINARY"]
        self.enterContext(unittest.mock.patch.dict(os.environ, SIGNET_BINARY=os.environ["SIGNET_PREVIOUS"] + "/signet"))
        self.start_service()
        self.found("abc")
        self.wait_for_level(4)
        tokens = {bot: self.start_workflows(bot) for bot in BOTS}
        self.wait_for_messages("bob", len(BOTS))

        os.environ["SIGNET_BINARY"] = newer
        for node in self.cluster.members:
            node.stop()
            self.serving(*self.cluster.members)
        self.wait_for_level(5)
        for bot in BOTS:
            self.deploy(bot)
        # The previous SDK does not record which effect is failing, so the node cannot check that move.
        refused = json.loads(self.try_order("bot", "move", "moved", "--all", "--json").stdout)["refused"]
        self.assertEqual([each["actor"] for each in refused], ["job/effect"])
        self.order("bot", "move", "moved", "--actor", "job/effect", "--force")
        self.assertEqual(self.finished(), [])
        self.is_upgraded.set()
        for bot in BOTS:
            self.end_waits(bot, tokens[bot])

        expected = [f"{bot}/{workflow}" for bot in BOTS for workflow in WORKFLOWS]
        wait_for("the replies", lambda: len(self.finished()) >= len(expected), 150)
        self.assertEqual(self.order("invocation", "list")[0]["invocations"], [])
        self.assertCountEqual(self.finished(), expected)
        self.check_keys()
        for node in self.cluster.members:
            node.stop()
            node.verify()


if __name__ == "__main__":
    unittest.main()
