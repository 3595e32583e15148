"""A restored cluster has no effect on anything outside itself until `signet cluster go-live`."""
import http.server
import json
import shutil
import socket
import subprocess
import threading
import time
import unittest

from tests.system.operation.restoring import Restoring
from tests.system.support.processes import wait_for

CALLER = """
import http.client
from signet_bot import Bot

bot = Bot("caller", network=True)

def call(key):
    connection = http.client.HTTPConnection("127.0.0.1", {port})
    connection.request("POST", "/")
    return connection.getresponse().status

@bot.on("text")
def begin(c):
    c.every("call", 1000)

@bot.on("timer:call")
def tick(c):
    c.effect("call", call)

bot.run()
"""
# How long a test gives a node to do what it must not: several rounds of its timers, retention and continuous backup.
WATCH_S = 2.5


class Hold(Restoring):
    def deploy_caller(self) -> list[str]:
        """A bot that calls a service every second. Returns the service's growing list of requests."""
        requests = []

        class Service(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                requests.append(self.path)
                self.send_response_only(204)
                self.end_headers()

        service = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Service))
        threading.Thread(target=service.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(service.shutdown)
        (self.here / "caller.py").write_text(CALLER.format(port=service.server_port))
        self.order("bot", "deploy", "caller.py", "--allow-network")
        self.send("alice", "caller", "begin")
        wait_for("the first call", lambda: requests)
        return requests

    def assert_on_hold(self) -> None:
        for node in self.cluster.members:
            status = node.status()
            self.assertEqual((status["on_hold"], status["ready"], status["listening"]), (True, False, []))
            self.assertEqual(node.events("restore"), [])
            with socket.socket() as probe:
                self.assertNotEqual(probe.connect_ex(node.address), 0)

    def test_a_rehearsal_has_no_effect_until_it_goes_live(self):
        self.start_schedule(in_bucket=True, with_file_bucket=True)
        calls = self.deploy_caller()
        content = b"a file in the bucket" * 100
        self.send_attachment(content)
        expiring = self.send("alice", "him", "expires", "--ttl", "5s", "--privacy", "off")["index"]
        expiry = time.time() + 5
        self.wait_until_safe()
        self.lose_disks()
        wait_for("the TTL", lambda: time.time() > expiry + 1)
        self.assertIn("signet cluster go-live", self.try_restore().stdout)
        record, stored, requests = self.node.log(expiring)[0], self.objects(""), []
        calls.clear()
        self.server.intercept = lambda request: requests.append(f"{request.method} {request.key}")

        self.start_on_hold()
        self.cluster.leader()
        time.sleep(WATCH_S)
        self.assertEqual(requests, [])
        self.assertIn("signet cluster go-live", self.node.status()["restore_waits_for"])
        self.assertEqual(len(self.order("member", "list")), len(self.node.admin("/roster", "list")))
        self.assertNotEqual(self.try_order("bucket", "take-over", self.location, "--yes").returncode, 0)
        asked = self.try_order("cluster", "go-live")
        self.assertEqual(asked.returncode, 1)
        for expected in "caller", self.location, "--yes":
            self.assertIn(expected, asked.stdout + asked.stderr)
        self.assert_on_hold()
        self.assertEqual(self.node.log(expiring)[0], record)
        self.assertEqual(self.objects(""), stored)
        self.assertEqual(calls, [])

        backups = self.logged("backup_uploaded")
        result = self.go_live()
        self.assertEqual((result["live"], result["changed"], result["taken_over"]), (True, True, [self.location]))
        self.assertEqual(len(self.node.events("restore")), 1)
        self.assertEqual(self.stored_inbox("him"), ["gone"])
        self.assertEqual(self.saved("bob"), [content])
        wait_for("the bot's call", lambda: calls)
        self.wait_for_log("backup_uploaded", backups + 1)
        self.assertFalse(self.go_live()["changed"])

    def test_the_hold_of_three_nodes_survives_a_restart_and_refuses_membership_changes(self):
        self.start_schedule("abc")
        self.wait_until_safe()
        self.restore_all()
        self.node.stay_on_hold = True
        self.node.start(subprocess.PIPE)
        first = json.loads(self.node.process.stdout.readline())
        self.assertEqual((first["ready"], first["on_hold"], first["listening"]), (False, True, []))
        self.assertIn("signet cluster go-live --data", first["next"])
        self.assertNotEqual(self.try_order("cluster", "go-live", "--yes", "--wait", 1).returncode, 0)  # no majority
        self.node.kill()

        self.start_on_hold()
        self.node = self.cluster.followers()[0]
        refused = self.try_order("cluster", "remove", self.cluster.followers()[1].name)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("on hold", refused.stderr)
        self.assertEqual([each["role"] for each in self.order("cluster", "status")[0]["members"]], ["voter"] * 3)
        self.assert_on_hold()

        self.assertEqual(self.go_live("--no-takeover")["taken_over"], [])
        self.send("alice", "bob", "live")
        self.assertEqual(self.stored_inbox("bob"), ["live"])

    def test_a_node_that_was_restored_to_an_earlier_time_than_the_others_does_not_go_live(self):
        self.start_schedule("abc")
        self.wait_until_safe()
        (backup,) = self.backups()
        self.send_safely("later")
        self.lose_disks()
        for node in self.cluster.members:
            self.try_restore(source=backup["file"] if node is self.node else None, node=node).check_returncode()
        self.start_on_hold()
        refused = self.try_order("cluster", "go-live", "--yes")
        self.assertIn("with the same --until", refused.stderr)
        self.assert_on_hold()


class ClusterSecret(Restoring):
    def setUp(self):
        self.open_bucket()
        self.start_node()

    def test_an_unencrypted_backup_fails_only_if_there_is_a_bot(self):
        self.order("backup", self.here / "without-bot")
        self.deploy_diary(self.node.directory)
        done = self.try_order("backup", self.here / "plain", "--json")
        self.assertEqual(done.returncode, 1)
        self.assertIn("cluster secret", done.stderr)
        self.assertTrue(json.loads(done.stdout)["cannot_restore"])
        self.signet("restore", self.here / "plain", "--data", self.here / "trial", "--new-keys")
        self.order("backup", self.here / "acknowledged", "--keys-kept-elsewhere")

    def test_an_encrypted_backup_brings_a_bot_back_without_the_keys_of_the_node(self):
        self.deploy_diary(self.node.directory)
        self.send("alice", "diary", "before")
        self.wait_for_messages("alice", 1)
        (backup,) = self.order("backup", self.here / "encrypted", "--passphrase-file", self.key)
        self.assertFalse(backup["keys"])
        self.node.kill()
        shutil.rmtree(self.node.data)
        (self.node.home / "clusters.json").unlink()
        self.order("restore", self.here / "encrypted", "--passphrase-file", self.key, "--new-keys")
        self.node.start()
        self.order("cluster", "go-live", "--yes")
        self.send("alice", "diary", "later")
        wait_for("the bot's state", lambda: "later after before" in self.stored_inbox("alice"))


if __name__ == "__main__":
    unittest.main()
