"""`signet doctor`: before a node starts, while it runs, and when something is wrong."""
import json
import os
import socket
import subprocess
import unittest

from tests.system.support.cluster import Cluster
from tests.system.support.node import Node


def lines(done, level):
    """What it says at this level: {check: all its lines}."""
    said = json.loads(done.stdout)
    assert said["good"] == (done.returncode == 0) == (said["problems"] == 0), said
    found = {}
    for each in said["checks"]:
        if each["level"] == level:
            found[each["check"]] = found.get(each["check"], "") + each["says"] + "\n"
    return found


class Doctor(unittest.TestCase):
    def setUp(self):
        self.node = Node()
        self.addCleanup(self.node.__exit__, None, None, None)
        self.settings = {"node.data": self.node.data, "listen.mqtt": "127.0.0.1:0", "listen.ws": ""}

    def ask(self, level="problem"):
        self.node.settings = self.settings
        try:
            return lines(self.node.signet("doctor", "--json", check=False), level)
        finally:
            self.node.settings = {}

    def test_before_and_while_a_node_runs_there_is_no_problem_and_nothing_is_left_behind(self):
        self.assertEqual(self.ask(), {})
        self.assertFalse(self.node.data.exists())
        self.node.start()
        before = sorted(self.node.data.rglob("*"))
        self.assertEqual(self.ask(), {})
        self.assertEqual(sorted(self.node.data.rglob("*")), before)
        self.assertIn("running and serving clients", self.ask("ok")["node"])
        self.assertEqual(self.node.stop(), 0)
        self.assertEqual(self.ask(), {})

    def test_a_taken_port_names_who_has_it(self):
        with socket.socket() as taken:
            taken.bind(("127.0.0.1", 0))
            taken.listen()
            self.settings["listen.mqtt"] = f"127.0.0.1:{taken.getsockname()[1]}"
            self.assertIn(f"(process {os.getpid()})", self.ask()["port"])

    def test_keys_that_others_can_read_and_files_of_others_are_found(self):
        self.node.start()
        self.node.stop()
        key = self.node.data / "keys/node.seed"
        key.chmod(0o644)
        self.assertIn(f"chmod 600 {key}", self.ask()["keys"])
        key.chmod(0o600)
        if os.geteuid() == 0:
            os.chown(self.node.data / "lock.mdb", 12345, 12345)
            self.assertIn("lock.mdb", self.ask()["data"])

    def test_an_encrypted_data_directory_is_opened_as_its_node_does(self):
        key = self.node.directory / "disk.key"
        self.node.signet("encryption", "new-key", key)
        self.node.settings = {"storage.key_file": key}
        self.node.start()
        self.node.stop()
        self.settings["storage.key_file"] = key
        self.assertEqual(self.ask(), {})
        self.assertIn("opens this data directory", self.ask("ok")["encryption"])
        key.chmod(0o644)
        self.assertIn(f"chmod 600 {key}", self.ask()["encryption"])
        self.settings["storage.key_file"] = "/run/credentials/signet@a.service/disk.key"
        self.assertEqual(self.ask(), {})

    def test_a_store_that_was_cut_short_is_found(self):
        self.node.start()
        self.node.stop()
        os.truncate(self.node.data / "data.mdb", 32768)
        self.assertIn("truncated", self.ask()["store"])

    def test_a_certificate_is_held_against_its_key_and_the_clock(self):
        def make(name):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "10",
                            "-subj", "/CN=localhost", "-keyout", self.node.directory / f"{name}.key", "-out", self.node.directory / f"{name}.crt"],
                           check=True, capture_output=True)
            return str(self.node.directory / f"{name}.crt"), str(self.node.directory / f"{name}.key")
        certificate, key = make("ours")
        self.settings.update({"listen.mqtts": "127.0.0.1:0", "listen.certificate": certificate, "listen.key": key})
        self.assertRegex(self.ask("warning")["certificate"], "expires in (9|10) days")  # within the second it was made, or later
        self.settings["listen.key"] = make("another")[1]
        self.assertIn(certificate, self.ask()["certificate"])


class OfACluster(unittest.TestCase):
    def test_other_nodes_are_known_by_their_keys(self):
        with Cluster("abc") as cluster:
            cluster.wait_until_all_follow()

            def ask(level):
                return lines(cluster.signet("doctor", "--config", cluster.conf, "--name", "a", "--json", check=False), level)
            self.assertIn("b, c answer", ask("ok")["link"])
            cluster["c"].kill()
            self.assertIn("c (127.0.0.1", ask("warning")["link"])
            # b as the file has it, with the key of c.
            cluster["b"].link_key, cluster["c"].link_key = cluster["c"].link_key, cluster["b"].link_key
            cluster.write()
            self.assertIn(f"b (127.0.0.1:{cluster['b'].link}) answers with a key that differs from the one in the configuration: {cluster['c'].link_key}",
                          ask("problem")["link"])


if __name__ == "__main__":
    unittest.main()
