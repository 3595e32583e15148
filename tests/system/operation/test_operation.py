"""What an operator does first: the shipped cluster.conf."""
import json
import os
import re
import shutil
import subprocess
import unittest
import unittest.mock

from tests.system.client.signet_client import envelope, mqtt
from tests.system.client.signet_client.client import Client
from tests.system.support.node import SOURCE, Node, binary


class ShippedNode(Node):
    """A node of the shipped cluster.conf: founded, then started; only addresses come from the environment."""

    def __init__(self, **settings):
        super().__init__({"listen.mqtt": "127.0.0.1:0", "listen.ws": "127.0.0.1:0", "node.data": "data", **settings})
        self.config = self.directory / "cluster.conf"
        shutil.copy(SOURCE / "cluster.conf", self.config)

    def command(self):
        self.settings["listen.mqtt"] = f"127.0.0.1:{self.ports['mqtt']}"
        return [binary(), "node", "--config", str(self.config), "--name", "node-1", "--json"]


class ClusterConf(unittest.TestCase):
    def test_the_shipped_file_is_good(self):
        node = ShippedNode()
        self.addCleanup(node.__exit__, None, None, None)
        node.settings = {}
        self.assertIn("is valid", node.signet("config", "check", node.config).stdout)

    def test_a_node_starts_with_it_and_carries_messages(self):
        node = ShippedNode()
        self.addCleanup(node.__exit__, None, None, None)
        not_founded = subprocess.run(node.command(), env=node.environment(), cwd=node.directory, capture_output=True,
                                     timeout=60)
        self.assertNotEqual(not_founded.returncode, 0)  # a node never founds a store by itself
        node.signet("node", "init", "--config", node.config, "--name", "node-1")
        again = node.signet("node", "init", "--config", node.config, "--name", "node-1", check=False)
        self.assertNotEqual(again.returncode, 0)        # and never touches one that stands
        node.start()
        alice = envelope.Identity()
        node.signet("id", "new", "stranger")
        self.assertIn("--invitation", node.signet("id", "publish", "stranger", "--node", node.url, check=False).stderr)
        node.signet("member", "add", alice.permalink.hex(), "--data", node.data)
        client = Client(node.address, alice, node_key=node.node_key)
        client.login()
        client.subscribe()
        lane = client.lane(alice.permalink)
        receipt, _ = client.send(envelope.Batch(client.key, [lane.next(b"to myself")]))
        self.assertEqual(receipt["outcomes"][0]["code"], "accepted")
        self.assertEqual(client.messages(1)[0]["content"], b"to myself")
        client.close()
        self.assertEqual(node.stop(), 0)
        self.assertEqual(node.verify(), "verify OK")

    def test_an_existing_cluster_and_its_restore_stay_open(self):
        node = ShippedNode()
        self.addCleanup(node.__exit__, None, None, None)
        with unittest.mock.patch.object(ShippedNode, "command", Node.command):  # signet dev sets no policy
            node.start()
        node.signet("id", "new", "first")
        node.signet("id", "publish", "first", "--node", node.url)
        node.signet("backup", "backup", "--data", node.data)
        node.stop()
        node.signet("restore", "backup", "--data", "restored", "--new-keys")
        for data in "data", "restored":
            node.settings["node.data"], node.data = data, node.directory / data
            node.start()
            self.assertIn('"open"', node.signet("member", "admission", "--data", data, "--json").stdout)
            node.stop()

    def test_a_mistyped_key_is_refused_with_a_suggestion(self):
        node = ShippedNode()
        self.addCleanup(node.__exit__, None, None, None)
        text = node.config.read_text()
        self.assertIn("\nidle_s = ", text)
        node.config.write_text(text.replace("\nidle_s = ", "\nidel_s = "))
        for words in (["config", "check", node.config], ["node", "--config", node.config, "--name", "node-1"]):
            done = node.signet(*words, check=False)
            self.assertEqual(done.returncode, 73)
            self.assertIn("idel_s", done.stdout + done.stderr)
            self.assertRegex(done.stdout + done.stderr, r"idle_s")

    def test_values_out_of_range_are_refused(self):
        node = ShippedNode()
        self.addCleanup(node.__exit__, None, None, None)
        for before, after in (("receive_maximum = 32", "receive_maximum = 33"),
                              ("idle_s = 3600", 'idle_s = "an hour"'), ("keep_alive_s = 300", "keep_alive_s = -1"),
                              ('level = "info"', 'level = "loud"')):
            text = (SOURCE / "cluster.conf").read_text()
            self.assertIn(before, text)
            node.config.write_text(text.replace(before, after, 1))
            done = node.signet("config", "check", node.config, check=False)
            self.assertEqual(done.returncode, 73, after)
            self.assertIn(before.split()[0], done.stdout + done.stderr)

    def test_the_environment_wins_and_is_named(self):
        node = ShippedNode()
        self.addCleanup(node.__exit__, None, None, None)
        node.settings = {"sessions.idle_s": 60}
        said = json.loads(node.signet("config", "check", node.config, "--json").stdout)
        self.assertTrue(any("IDLE_S" in str(each).upper() for each in said["overridden_by_environment"]), said)
        node.settings = {"sessions.idel_s": 60}
        done = node.signet("config", "check", node.config, check=False)
        self.assertEqual(done.returncode, 73)
        self.assertIn("SIGNET_SESSIONS_IDLE_S", done.stdout + done.stderr)


class DataFileCutShort(unittest.TestCase):
    def test_a_node_whose_data_file_is_cut_short_ends_with_71_and_names_it(self):
        node = Node()
        self.addCleanup(node.__exit__, None, None, None)
        node.start()
        me = envelope.Identity()
        client = Client(node.address, me, node_key=node.node_key)
        self.addCleanup(client.close)
        client.login()
        client.subscribe()
        lane = client.lane(me.permalink)
        for _ in range(10):
            client.send(envelope.Batch(client.key, [lane.next(bytes(100_000))]))
        file = node.data / "data.mdb"
        whole = file.read_bytes()
        os.truncate(file, 32768)
        with self.assertRaises((mqtt.Closed, OSError)):  # whatever is read or written next
            while True:
                client.send(envelope.Batch(client.key, [lane.next(b"next")]))
        self.assertEqual(node.process.wait(60), 71)
        node.process.stdout.close()
        self.assertIn(str(file), node.logfile.read_text())

        # It is not started from what is left, either, and nothing is written to it.
        os.truncate(file, 65536)
        left = file.read_bytes()
        refused = subprocess.run(node.command(), env=node.environment(), cwd=node.directory, capture_output=True,
                                 text=True, timeout=60)
        self.assertEqual(refused.returncode, 71)
        self.assertRegex(refused.stdout + refused.stderr, re.escape(f"{file} is truncated") + ".*signet recover")
        self.assertEqual(file.read_bytes(), left)
        file.write_bytes(whole)
        node.start()
        self.assertEqual(node.stop(), 0)
        self.assertEqual(node.verify(), "verify OK")


if __name__ == "__main__":
    unittest.main()
