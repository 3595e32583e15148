"""Backups that operators take while clients send, and what is made of them when the node is gone. See docs/operate/backup.md."""
import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import Client
from tests.system.client.signet_client.mqtt import Closed, Timeout
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.node import Node, binary
from tests.system.support.scale import scaled

PAUSE_MS = scaled(small=25, full=0)  # between the batches of the load


class Load(threading.Thread):
    """One author who writes to one recipient until the node is gone, and keeps what he has signed."""

    def __init__(self, client, recipient):
        super().__init__(daemon=True)
        self.client, self.lane = client, client.lane(recipient)
        self.bodies, self.accepted = [], {}  # by number - 1; number -> log index

    def send(self, bodies):
        self.bodies += bodies
        return self.client.send(envelope.Batch(self.client.key, bodies))[0]["outcomes"]

    def run(self):
        try:
            while True:
                first = self.lane.n + 1
                outcomes = self.send([self.lane.next(b"message %d" % (first + i)) for i in range(5)])
                for number, outcome in enumerate(outcomes, first):
                    assert outcome["code"] in envelope.STORED, outcome
                    self.accepted[number] = outcome["index"]
                time.sleep(PAUSE_MS / 1000)
        except (Closed, Timeout, OSError):
            pass


class Backup(unittest.TestCase):
    def start(self):
        node = Node(echo=True)
        self.addCleanup(lambda: node.__exit__(*sys.exc_info()))
        node.__enter__()
        self.passphrase = node.directory / "passphrase"
        self.passphrase.write_text("correct horse battery\n")
        self.passphrase.chmod(0o600)
        return node

    def attach(self, node, who, device=0):
        client = Client(node.address, who, device, node_key=node.node_key)
        self.addCleanup(client.close)
        client.login()
        client.subscribe()
        return client

    def refused(self, node, code, words, *command, **more):
        done = node.signet(*command, check=False, **more)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertRegex(done.stderr, words)

    def test_a_node_that_is_lost_is_restored_from_a_backup_taken_under_load(self):
        node = self.start()
        alice, bob, carol = envelope.Identity(), envelope.Identity(devices=2), envelope.Identity()
        reader = self.attach(node, bob)
        quiet = self.attach(node, carol)
        her_lane = quiet.lane(bob.permalink)
        quiet.send(envelope.Batch(quiet.key, [her_lane.next(b"before the backup")]))
        reader.messages(1)
        load = Load(self.attach(node, alice), bob.permalink)
        load.start()
        wait_for("some load", lambda: len(load.accepted) > 100)
        folder = node.directory / "backups"
        folder.mkdir()
        taken = node.signet("backup", folder, "--data", node.data, "--with-keys", "--passphrase-file", self.passphrase, "--json")
        self.assertEqual(taken.stderr, "")  # and the node has noted it
        saved = json.loads(taken.stdout)
        head = f"{saved['index']}:{saved['head']}"
        so_far = len(load.accepted)
        wait_for("more load", lambda: len(load.accepted) > so_far + 100)
        self.assertRegex(node.signet("status", "--data", node.data).stdout, r"last backup \d+ s ago")
        self.assertEqual(len(node.events("backup")), 1)
        node.kill()
        load.join(60)
        shutil.rmtree(node.data)

        # What is wrong is said before anything stands.
        file, new = pathlib.Path(saved["file"]), node.directory / "restored"
        self.assertEqual(os.listdir(folder), [file.name])
        restore = ["restore", file, "--data", new, "--passphrase-file"]
        other = node.directory / "other"
        other.write_text("correct horse batterie\n")
        self.refused(node, 73, "chmod 600", *restore, other)
        other.chmod(0o600)
        self.refused(node, 73, "passphrase does not decrypt", *restore, other)
        damaged = folder / "damaged"
        content = bytearray(file.read_bytes())
        content[len(content) // 2] ^= 1
        damaged.write_bytes(content)
        self.refused(node, 71, "part .* of .*the data is corrupt", "restore", damaged, *restore[2:], self.passphrase)
        damaged.write_bytes(content[:-1000])
        self.refused(node, 1, "truncated", "restore", damaged, *restore[2:], self.passphrase)
        self.assertEqual(os.listdir(new), [])

        said = node.signet(*restore, self.passphrase, "--head", head).stdout
        self.assertIn(f"head {head}", said)
        self.refused(node, 1, "is not empty", *restore, self.passphrase)
        node.data = new
        verified = node.signet("verify", new).stdout
        self.assertIn(f"head {head}", verified)
        self.assertEqual(verified.splitlines()[-1], "verify OK")

        # The same node to everybody: its key, its bots. Its log says what has happened, once.
        node_key, echo = node.node_key, node.bot()
        node.start()
        self.assertEqual((node.node_key, node.bot()), (node_key, echo))
        wait_for("the event", lambda: node.events("restore"))
        self.assertEqual(node.events("backup"), [])  # it came after the backup

        # Who was quiet since goes on. Who was not is told where: nothing is skipped, nothing stands twice.
        quiet = self.attach(node, carol)
        self.assertEqual(quiet.send(envelope.Batch(quiet.key, [her_lane.next(b"after it")]))[0]["outcomes"][0]["code"], "accepted")
        kept = max(number for number, index in load.accepted.items() if index <= saved["index"])
        load.client = self.attach(node, alice)
        outcome = load.send([load.lane.next(b"the next one")])[0]
        self.assertEqual((outcome["code"], outcome["expected"]), ("gap", kept + 1))
        for first in range(kept, len(load.bodies), 500):
            outcomes = load.client.send(envelope.Batch(load.client.key, load.bodies[first:first + 500]))[0]["outcomes"]
            self.assertEqual({each["code"] for each in outcomes}, {"accepted"})
        got = self.attach(node, bob, 1).messages(2 + len(load.bodies), 60)  # a device that has read nothing yet
        from_alice = [message["n"] for message in got if message["author"] == alice.permalink]
        self.assertEqual(from_alice, list(range(1, len(load.bodies) + 1)))
        self.assertEqual(node.stop(), 0)
        node.start()
        self.assertEqual(node.stop(), 0)
        self.assertEqual(node.verify(), "verify OK")
        self.assertEqual(len(node.events("restore")), 1)

    def test_a_stopped_node_is_backed_up_and_keys_may_be_kept_apart(self):
        node = self.start()
        node.stop()
        file, new = node.directory / "backup", node.directory / "restored"
        self.assertIn("without keys", node.signet("backup", file, "--data", node.data, "--keys-kept-elsewhere").stdout)
        self.refused(node, 73, "holds no keys of node node-1", "restore", file, "--data", new)
        new.mkdir(0o700, exist_ok=True)
        shutil.copytree(node.data / "keys", new / "keys")
        node.signet("restore", file, "--data", new)
        node.data, before = new, node.node_key
        node.start()
        self.assertEqual(node.node_key, before)
        node.stop()
        node.data = node.directory / "with-new-keys"
        node.signet("restore", file, "--data", node.data, "--new-keys")
        node.start()
        self.assertNotEqual(node.node_key, before)

    def test_a_backup_of_a_node_alone_begins_no_second_cluster_beside_the_one_that_grew_from_it(self):
        node = self.start()
        node.stop()
        file, new, conf = node.directory / "backup", node.directory / "restored", node.directory / "cluster.conf"
        node.signet("backup", file, "--data", node.data, "--keys-kept-elsewhere")
        new.mkdir(0o700)
        shutil.copytree(node.data / "keys", new / "keys")
        node.signet("restore", file, "--data", new)
        alone = f'[listen]\nmqtt = "127.0.0.1:0"\n[nodes.node-1]\ndata = "{new}"\n'
        conf.write_text(alone + '[nodes.node-2]\nlink = "192.0.2.2:7600"\n')
        run = ["node", "--config", conf, "--name", "node-1"]
        for _ in range(2):
            self.refused(node, 73, "signet recover.*remove them from the file", *run)
        # They are gone for good. Once it has run, it may grow again.
        node.data = new
        node.command = lambda: [binary(), *map(str, run), "--json"]
        grown = conf.read_text()
        for text in (alone, grown):
            conf.write_text(text)
            node.start()
            self.assertEqual(node.stop(), 0)

    def test_a_destination_that_takes_nothing_or_not_enough_is_named(self):
        node = self.start()
        node.signet("id", "new", "alice")
        node.signet("send", "--as", "alice", "--to", "echo", "--node", node.url, "x" * 10_000)
        here = node.directory / "here"
        self.refused(node, 71, "nowhere/file.*No such file", "backup", node.directory / "nowhere/file", "--data", node.data)
        self.refused(node, 71, "nowhere/: the directory does not exist", "backup", f"{node.directory}/nowhere/", "--data", node.data)
        here.write_text("mine")
        self.refused(node, 1, "not overwritten", "backup", here, "--data", node.data)
        self.assertEqual(here.read_text(), "mine")

        def little_room():  # as a full disk does, but for this process alone
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (4096, 4096))
        full = subprocess.run([binary(), "backup", node.directory / "full", "--data", node.data], env=node.environment(),
                              capture_output=True, text=True, timeout=60, preexec_fn=little_room)
        self.assertEqual(full.returncode, 1)
        self.assertRegex(full.stderr, "cannot write .*full.*free some space there")
        self.assertEqual([each for each in os.listdir(node.directory) if each.startswith("full")], [])


class BackupOfACluster(unittest.TestCase):
    def test_three_nodes_that_are_lost_begin_again_from_the_backup_of_one(self):
        cluster = Cluster("abc")
        self.addCleanup(lambda: cluster.__exit__(*sys.exc_info()))
        cluster.__enter__()
        leader = cluster.leader()
        cluster.signet("id", "new", "alice")
        cluster.signet("id", "new", "bob")
        cluster.signet("id", "publish", "bob", "--node", leader.url)
        cluster.signet("send", "--as", "alice", "--to", "bob", "--node", leader.url, "hello")

        def knows_the_key_of_a():
            log = cluster.signet("log", cluster["b"].data, "--json").stdout.splitlines()
            applied = [each.get("entry") or {} for each in map(json.loads, log) if each["applied"]]
            return any(each.get("kind") == "node_vouched" and each["node"] == "a" and each["by"] == each["key"] for each in applied)
        wait_for("the log to name the key of node a", knows_the_key_of_a)
        cluster.wait_until_all_follow()
        file = cluster.directory / "backup"
        cluster.signet("backup", file, "--data", cluster["b"].data)
        wait_for("every node to know of it", lambda: all("backup" in each.status() for each in cluster.members))

        cluster.signet("send", "--as", "alice", "--to", "bob", "--node", leader.url, "after the backup")

        # One is lost: the others live, so it is told to recover.
        lost = cluster.followers()[0]
        lost.kill()
        keys = cluster.directory / "keys"
        for each in cluster.members:
            shutil.copytree(each.data / "keys", keys / each.name)
        shutil.rmtree(lost.data)
        refused = cluster.signet("restore", file, "--data", lost.data, "--new-keys", check=False)
        self.assertEqual(refused.returncode, 73)
        self.assertIn("signet recover", refused.stderr)

        refused = cluster.signet("restore", file, "--data", lost.data, "--name", "d", "--new-keys", check=False)
        self.assertEqual(refused.returncode, 73)
        self.assertIn("its nodes are: a, b, c. If it joined after the backup, restore those nodes", refused.stderr)

        # The keys of one node are not accepted for another.
        mixed = cluster.directory / "mixed"
        mixed.mkdir(0o700)
        shutil.copytree(keys / "a", mixed / "keys")
        refused = cluster.signet("restore", file, "--data", mixed, "--name", "b", check=False)
        self.assertEqual(refused.returncode, 73)
        self.assertIn("holds the keys of node a, not b", refused.stderr)
        self.assertEqual(os.listdir(mixed), ["keys"])

        # All are lost.
        for each in cluster.members:
            if each.running():
                each.kill()
            shutil.rmtree(each.data, ignore_errors=True)
            each.data.mkdir(0o700)
            shutil.copytree(keys / each.name, each.data / "keys")
            cluster.signet("restore", file, "--data", each.data, "--name", each.name)
        for each in cluster.members:
            each.start()
        leader = cluster.leader()
        leader.go_live()
        # Her next message follows one that is gone, and still stands with her: it goes first.
        again = cluster.signet("send", "--as", "alice", "--to", "bob", "--node", leader.url, "again")
        self.assertIn("has lost the last 1 accepted message to bob", again.stderr)
        read = cluster.signet("inbox", "--as", "bob", "--node", leader.url, "--json").stdout
        self.assertEqual([json.loads(line)["text"] for line in read.splitlines()], ["hello", "after the backup", "again"])
        cluster.wait_until_all_follow()
        for each in cluster.members:
            each.kill()
        self.assertEqual({each.verify()["level"] for each in cluster.members}, {"clean"})


if __name__ == "__main__":
    unittest.main()
