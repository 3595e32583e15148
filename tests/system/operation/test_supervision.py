"""The supervision tree of a real node: what restarts with what, and what the admin socket does with JSON beyond its limits."""
import concurrent.futures
import json
import os
import threading
import unittest

from tests.system.client.signet_client import envelope, mqtt
from tests.system.client.signet_client.client import FILE, METRICS, ROLES, SEAL, STATUS
from tests.system.client.signet_client.files import File
from tests.system.support.cluster import AdminConnection, Cluster, wait_for
from tests.system.support.visitors import Visited, batch, codes, count_stored

BACKGROUND = [
    "files",
    "prover",
    "reporter",
    "sealer",
    "reaper",
    "queries",
    "config-watch",
    "refusal-log",
    "clock-correction",
    "node-keys",
    "growth-watch",
    "compaction",
    "reader-watch",
    "deploy-expiry",
    "admission-policy",
    "push",
    "store-scrub",
]
SIZER = """import pathlib, signet_bot
bot = signet_bot.Bot("sizer", attempts_max=100, retry_ms=3_600_000)
bot.on("signet.file")(lambda c: c.reply(str(len(pathlib.Path(c.file()).read_bytes()))))
bot.run()
"""


def services(supervisor):
    """All below it, by id. Bots are not services."""
    out = {}
    for child in supervisor.get("children", ()):
        out.update({child["id"]: child, **({} if child["id"] == "bots" else services(child))})
    return out


class Supervision(Visited):
    def setUp(self):
        self.cluster = self.enterContext(Cluster("abc", {"storage": {"free_percent_min": 0}}))
        self.node = self.cluster.leader()

    def order(self, *words):
        return self.cluster.signet(*words, "--data", self.node.data).stdout

    def post(self, path, body, **headers):
        connection = AdminConnection(self.node.data / "admin.sock")
        self.addCleanup(connection.close)
        connection.request("POST", path, body, headers)
        answer = connection.getresponse()
        return answer.status, json.loads(answer.read())

    def restarts(self):
        return {name: each["restarts"] for name, each in services(self.node.status()["supervision"]).items()}

    def crash(self, name):
        before = self.restarts()[name]
        self.assertEqual(self.post("/test/crash", json.dumps({"id": name}))[0], 200)
        wait_for(f"the restart of {name}", lambda: self.restarts()[name] > before)

    def upload(self, client, size):
        """Every request is answered, also one that the file service had when it crashed."""
        file = File(client.identity.permalink, os.urandom(size))
        while True:
            try:
                return file.upload(client)
            except envelope.Refused as why:
                self.assertIn("overloaded", str(why))

    def test_each_background_service_restarts_alone_under_load(self):
        program = self.cluster.directory / "sizer.py"
        program.write_text(SIZER)
        bot = bytes.fromhex(json.loads(self.order("bot", "deploy", program, "--json"))["identity"])
        writer, uploader, watcher = (self.attach(self.node, topics=[*ROLES, FILE, SEAL]) for _ in range(3))
        self.order("monitor", "grant", watcher.identity.permalink.hex(), "--days", "1")
        watcher.subscribe([STATUS, METRICS])
        is_over = threading.Event()

        def write_messages():
            lane = writer.lane(writer.identity.permalink)
            while not is_over.is_set():
                self.assertEqual(count_stored(writer.send(batch(writer, lane, b"load"))), 1)
                self.assertEqual(len(writer.messages(1)), 1)
            return lane

        def send_files():
            lane = uploader.lane(bot)
            while not is_over.is_set():
                file = self.upload(uploader, 50_000 + lane.n)
                body = lane.next(file.card().encode(), kind="signet.file", cargo={"file": bytes.fromhex(file.id)})
                self.assertEqual(count_stored(uploader.send(envelope.Batch(uploader.key, [body]))), 1)
                self.assertEqual([int(each["content"]) for each in uploader.messages(1, 120)], [file.size])
            return lane

        crashes = [*BACKGROUND, "files", "files", "files"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            loads = pool.submit(write_messages), pool.submit(send_files)
            try:
                for name in crashes:
                    self.crash(name)
            finally:
                is_over.set()
            self.assertTrue(all(each.result().n > 0 for each in loads))
        restarts = self.restarts()
        self.assertEqual(restarts, {name: crashes.count(name) for name in restarts})
        # The same sessions reach the new prover, reporter and sealer.
        lane = loads[0].result()
        receipt = writer.send(batch(writer, lane, b"to be sealed"))[0]
        self.assertNotIn("error", writer.ask_proof(index=receipt["outcomes"][0]["index"], message=lane.link.hex())[0])
        wait_for("a new status", lambda: services(watcher.watch()[0]["supervision"])["files"]["restarts"] == 4)
        self.assertRegex(
            self.order("status", "--tree"),
            r"(?s)\n  background .*\n    files  running  files \d+.*\n    sizer  running  active actors \d+",
        )
        self.assertEqual(self.node.stop(), 0)

    def test_a_crash_in_the_core_restarts_the_branches_and_one_among_the_clients_does_not(self):
        for name, restarted in ("senders", {"senders", "sessions", "verifier", "front-door"}), (
            "fan-out",
            {"fan-out", "background", "bots", "clients"},
        ):
            client = self.attach(self.node)
            self.crash(name)
            with self.assertRaises(mqtt.Closed):
                client.pump()
            wait_for(
                "the listeners",
                lambda: self.node.status().get("ready")
                and {each for each, count in self.restarts().items() if count} == restarted,
            )
        client = self.attach(self.node)
        self.assertEqual(
            codes(client.send(batch(client, client.lane(client.identity.permalink), b"again"))), ["accepted"]
        )

    def test_the_status_has_the_supervision_tree(self):
        status = self.node.status()
        self.assertEqual(
            [each["id"] for each in status["supervision"]["children"]],
            ["replica", "security", "fan-out", "background", "bots", "clients"],
        )
        self.assertEqual([each["id"] for each in services(status["supervision"])["background"]["children"]], BACKGROUND)

    def test_every_command_refuses_json_beyond_the_limits(self):
        for path in (
            "/backup",
            "/bots",
            "/clock",
            "/cluster",
            "/files",
            "/retention",
            "/roster",
            "/settings",
            "/watchers",
        ):
            status, answer = self.post(path, b'{"do":' + b"[" * 200_000 + b"]" * 200_000 + b"}")
            self.assertEqual((status, answer["context"]), (400, "the JSON is nested more than 256 levels deep"))
            status, answer = self.post(path, b"", **{"Content-Length": "2000000"})
            self.assertEqual((status, answer["error"]), (413, "too_large"))
            self.assertEqual(self.post(path, b"{")[0], 409)
        self.assertTrue(self.node.status()["ready"])


if __name__ == "__main__":
    unittest.main()
