"""Bots read and write files and objects, in C++ and Python."""
import random
import unittest

from tests.system.bots.juggling import Juggling
from tests.system.support.cluster import Cluster
from tests.system.support.node import Node


class Cargo(Juggling):
    def both_answer(self, here):
        self.deploy_both()
        self.meet()
        for name, bot in self.bots.items():
            for content in (b"", random.Random(1).randbytes(1_000_000), b"\x01" * 700_000):
                (here / "scan").write_bytes(content)
                self.send("alice", bot.hex(), "--file", "scan")
                (got,) = self.talk("inbox", "--as", "alice", "--save", "saved", "--follow", "--limit", 1)
                self.assertTrue(
                    (got["file"]["name"], (here / got["file"]["saved"]).read_bytes())
                    == ("reversed scan", content[::-1])
                )
            self.assertEqual(
                self.person(name)(*(f"append {bot.hex()} {each}" for each in "abc"), answers=3), ["a", "ab", "abc"]
            )
            people = [self.person(name) for _ in range(8)]
            for says in people:
                says(f"append {bot.hex()} x", answers=0)
            self.assertEqual(sorted(says()[0] for says in people), ["abc" + "x" * count for count in range(1, 9)])
            self.assertRegex(self.shown("replay", "--bot", name, "--user", people[0].who), "1 turns?, 0 differ")

    def test_on_three_nodes(self):
        cluster = self.enterContext(Cluster("abc"))
        self.signet, self.node = cluster.signet, cluster.followers()[0]
        self.both_answer(cluster.directory)

    def test_a_node_that_encrypts_lends_nothing_on_its_disk(self):
        self.node = Node()
        self.signet, self.node.settings["storage.key_file"] = self.node.signet, self.node.directory / "disk.key"
        self.signet("encryption", "new-key", "disk.key")
        self.both_answer(self.enterContext(self.node).directory)
        self.assertFalse(
            any(b"\x01" * 999 in each.read_bytes() for each in self.node.data.rglob("*") if each.is_file())
        )
        self.node.stop()


if __name__ == "__main__":
    unittest.main()
