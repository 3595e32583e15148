"""Readers beside a node, and a store that is full. MESSAGES=200000 is the long form."""
import os
import signal
import subprocess
import sys
import time
import unittest

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import OUTBOX, Client, LoginRefused
from tests.system.support.cluster import wait_for
from tests.system.support.node import Node, binary
from tests.system.support.processes import suspend
from tests.system.support.scale import scaled
from tests.system.support.visitors import Visited, batch

# Begins a read transaction with LMDB itself, and prints the result. Without a count, it then waits.
# With a count, that many processes do so one after the other, and each is killed while it reads.
READ = """
import ctypes, os, signal, sys
lmdb, env, txn, read_only = ctypes.CDLL("liblmdb.so.0"), ctypes.c_void_p(), ctypes.c_void_p(), 0x20000

def begin():
    print(lmdb.mdb_env_create(ctypes.byref(env)) or lmdb.mdb_env_open(env, sys.argv[1].encode(), read_only, 0)
          or lmdb.mdb_txn_begin(env, None, read_only, ctypes.byref(txn)), flush=True)

if len(sys.argv) == 2:
    begin()
    sys.exit(sys.stdin.read())
for _ in range(int(sys.argv[2])):
    if os.fork() == 0:
        begin()
        os.kill(os.getpid(), signal.SIGKILL)
    os.wait()
"""


def used(node):
    return node.status()["replica"]["map_used_bytes"]


class Readers(unittest.TestCase):
    def start(self, *command):
        process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process, process.stdout.readline()

    def hold(self, node):
        return self.start(sys.executable, "-Sc", READ, node.data)

    def kill_readers(self, node, count):
        """Returns the result with which each has begun its transaction."""
        results = subprocess.check_output([sys.executable, "-Sc", READ, node.data, str(count)]).split()
        self.assertEqual(len(results), count)
        return results

    def test_the_file_grows_as_without_them(self):
        def load(count):
            before = used(node)
            node.signet("bench", "--node", node.url, "--pairs", 4, "--batch", 1, "--messages", count // 4, timeout=600)
            return used(node) - before

        node, count = self.enterContext(Node()), int(os.environ.get("MESSAGES", scaled(small=2_000, full=10_000)))
        load(count // 5)
        alone = load(count)
        paged, _ = self.start(binary(), "log", node.data, "--json", "--contents")
        self.assertEqual(set(self.kill_readers(node, 50)), {b"0"})
        beside = load(count)
        print(f"{count} messages add {alone} bytes alone, {beside} beside a paused log and 50 killed readers")
        self.assertIsNone(paged.poll())
        self.assertLess(beside, 1.5 * alone)

    def test_killed_ones_stop_no_backup(self):
        node = self.enterContext(Node())
        suspend(node.process)  # so it clears none of them
        self.assertNotEqual(self.kill_readers(node, 130)[-1], b"0")
        self.assertTrue(node.log())
        node.process.send_signal(signal.SIGCONT)
        node.signet("backup", "backup", "--data", node.data)

    def test_who_holds_one_for_long_is_named(self):
        node = self.enterContext(Node())
        reader, _ = self.hold(node)
        wait_for("its name", lambda: f"process {reader.pid} (python" in str(node.status()["problems"]))
        reader.kill()
        wait_for("its end", lambda: not node.status()["problems"])


def log_in_and_out(client, token):
    """Returns the code of the CONNACK. Backs off after 0x9F: a login that overtakes the previous DISCONNECT counts as
    a takeover, and repeated takeovers are refused for a while."""
    deadline = time.monotonic() + 60
    while True:
        try:
            client.login_by_token(token)
        except LoginRefused as refused:
            if refused.code != 0x9F or time.monotonic() > deadline:
                return refused.code
            time.sleep(0.2)
        else:
            client.disconnect()
            return 0


class Full(Visited):
    def test_people_log_in_read_acknowledge_and_revoke_without_end(self):
        settings = {"storage.map_bytes": 64 << 20, "limits.verifications_loopback": 100_000}
        node = self.enterContext(Node(settings, echo=True))
        bob = envelope.Identity(devices=2)
        early, alice = self.attach(node, bob, topics=()), self.attach(node, topics=())
        alice.request(OUTBOX, batch(alice, alice.lane(bob.permalink), b"1", b"2", b"3").serialised)
        lane = alice.lane(alice.identity.permalink)
        while alice.request(OUTBOX, batch(alice, lane, bytes(150_000)).serialised)["code"] == 0:
            pass
        self.assertEqual(
            [each["what"] for each in node.status()["problems"]],
            ["the store has reached storage.map_bytes: new messages are refused"],
        )
        phone = Client(node.address, bob)
        phone.cluster = node.cluster
        # How many logins are still recorded depends on the free pages that the store happens to have.
        logins = 0
        while logins < node.status()["security_events"]["login_ok"] + 1000:
            self.assertLess(logins, 100_000, "the store records every login although it is full")
            for _ in range(500):
                token = phone.token()
                self.assertEqual(log_in_and_out(phone, token), 0)
            logins += 500
        self.assertEqual(log_in_and_out(phone, token), 0x87)

        early.auto_ack = False
        early.subscribe()
        self.assertEqual(len(early.messages(3)), 3)
        early.acknowledge(2)
        again = self.attach(node, bob)
        self.assertEqual([each["content"] for each in again.messages(1)], [b"3"])

        stolen = self.attach(node, bob, device=1)
        bob.next_version(devices=bob.devices[:1])
        self.assertEqual(again.ask_identity(publish=bob.versions[-1])[0]["code"], "ok")
        self.assertEqual(self.closing(stolen), "revoked_key")
        node.signet("bot", "pause", "echo", "--data", node.data)
        cancel = node.signet("bot", "cancel", "echo", "--user", bob.permalink.hex(), "--data", node.data, check=False)
        self.assertIn("no invocation is suspended", cancel.stderr, "only apply can know that")
        node.kill()
        last = self.attach(node.start(), bob)
        node.signet("member", "ban", bob.permalink.hex(), "--data", node.data)
        self.assertEqual(self.closing(last), "banned")
        node.stop()
        self.assertEqual(node.verify(), "verify OK")


if __name__ == "__main__":
    unittest.main()
