"""Workflows of the previous release wait or fail in an effect during a rolling upgrade, and then finish. See test_suspended.py."""
import collections
import os
import socketserver
import threading
import unittest
import unittest.mock

from tests.system.support.cluster import wait_for
from tests.system.support.operating import Operating

# In a key, G is a group with a timeout, S a short sleep and R a step. Other letters are effects, and x fails during the upgrade.
JOBS = ["axSb", "aSxb", "aRGb", "cGx", "dSxG"]
PROGRAM = """
import socket, signet_bot
bot = signet_bot.Bot("{name}", network=True)

def request(line):
    with socket.create_connection(("127.0.0.1", {port})) as connection:
        connection.sendall(line.encode() + b"\\n")
        assert connection.recv(1) == b"+"
    return "done"

bot.on("text")(lambda c: c.tell("job", c.text, ""))
bot.actor_kind("gate").on("text")(lambda c: None)

@bot.actor_kind("job").on("text")
async def run(c):
    for name in c.key:
        work = lambda key: request(f"{{c.key}} {{name}} {{key}}")
        if name == "G":
            await c.timeout(c.all(c.call("gate", "open", ""), c.sleep(1), c.call("gate", "closed", "")), 3_600_000)
        elif name in "SR":
            await (c.sleep(10) if name == "S" else c.run(name, work))
        else:
            c.effect(name, work)
    c.reply(c.key)

bot.run()
"""


class Workflows(Operating):
    def start_service(self):
        self.requests, self.is_up = requests, is_up = [], threading.Event()

        class Service(socketserver.StreamRequestHandler):
            def handle(self):
                job, name, key = self.rfile.readline().decode().split()
                succeeds = name != "x" or is_up.is_set()
                requests.append((job, name, key, succeeds))
                self.wfile.write(b"+" if succeeds else b"-")

        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Service))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.port = server.server_address[1]

    def deploy(self, name):
        (self.here / "jobs.py").write_text(PROGRAM.format(name=name, port=self.port))
        self.order("bot", "deploy", self.here / "jobs.py", "--allow-network")

    def wait_for_level(self, level):
        wait_for(
            "the feature level", lambda: all(each.replica().get("level") == level for each in self.cluster.members)
        )

    def test_each_effect_succeeds_once(self):
        newer = os.environ["SIGNET_BINARY"]
        self.enterContext(unittest.mock.patch.dict(os.environ, SIGNET_BINARY=os.environ["SIGNET_PREVIOUS"] + "/signet"))
        self.start_service()
        self.found("abc")
        self.wait_for_level(4)
        self.deploy("jobs")
        self.send("alice", "jobs", "G")
        wait_for("the gates", lambda: self.inbox("alice"))
        self.order("actor", "stop", "jobs", "gate/closed")
        for job in JOBS:
            self.send("alice", "jobs", job)
        wait_for("the outage", lambda: sum(each[:2] == (JOBS[-1], "x") for each in self.requests) > 1)

        os.environ["SIGNET_BINARY"] = newer
        for node in self.cluster.members:
            node.stop()
            self.serving(*self.cluster.members)
        self.wait_for_level(5)
        states = {each["actor"]: each["state"] for each in self.order("invocation", "list", "jobs")[0]["invocations"]}
        self.assertEqual((states["job/" + JOBS[-1]], set(states.values()) - {"retrying"}), ("retrying", {"calling"}))
        self.deploy("jobs")
        # The new SDK resumes the journals of the old one, which does not record which effect is failing.
        self.order("bot", "move", "jobs", "--actor", "job/" + JOBS[-2])
        self.order("bot", "move", "jobs", "--actor", "job/" + JOBS[-1], "--force")
        self.is_up.set()
        self.order("actor", "resume", "jobs", "gate/closed")

        wait_for("the replies", lambda: len(self.inbox("alice")) >= len(JOBS) + 1, 150)
        self.assertEqual(self.order("invocation", "list")[0]["invocations"], [])
        self.assertCountEqual(self.inbox("alice"), ["G", *JOBS])
        expected = {(job, name): 1 for job in JOBS for name in job if name not in "GS"}
        self.assertEqual(collections.Counter(each[:2] for each in self.requests if each[3]), expected)
        self.assertEqual(len({each[:3] for each in self.requests}), len(expected), "each effect has one key")
        for node in self.cluster.members:
            node.stop()
            node.verify()


if __name__ == "__main__":
    unittest.main()
