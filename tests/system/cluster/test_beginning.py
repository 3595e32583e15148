"""The beginning of the log moves, on real nodes: new nodes, kills at every step, compacting, backups and archives."""
import concurrent.futures
import fcntl
import json
import pathlib
import signal
import unittest
import unittest.mock

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.node import PROMPT_RETENTION, Node
from tests.system.support.scale import scaled
from tests.system.support.talking import Talking
from tests.system.support.visitors import batch, count_stored


class ThreeNodes(Talking):
    def setUp(self):
        self.cluster = self.enterContext(Cluster("abc", variables=PROMPT_RETENTION))
        self.signet, (self.node, self.other) = self.cluster.signet, self.cluster.followers()
        self.meet()
        self.order("retention", "set", "--records", "1s", "--turns", "1s")

    def tearDown(self):
        self.order("retention", "set", "--records", "forever", "--turns", "forever")
        self.cluster.wait_until_all_follow()
        for each in self.cluster.members:
            self.assertEqual(each.stop(), 0)
            self.assertGreater(each.verify()["beginning"], 0)

    def dies_at(self, node, failpoint, meanwhile=lambda: None):
        with unittest.mock.patch.object(
            self.cluster, "environment", return_value={**self.cluster.environment(), "SIGNET_FAILPOINTS": failpoint}
        ):
            node.start()
        wait_for(failpoint, lambda: (meanwhile(), not node.running())[1], 60)
        self.assertEqual(node.process.returncode, -signal.SIGKILL, node.words())

    def test_a_new_node_is_killed_at_every_step_and_then_leads(self):
        self.deploy_diary(self.cluster.directory)
        self.send("alice", "diary", "one")
        self.send("alice", "bob", "goes", "--count", 40)
        self.talk("erase", "--as", "bob", "--inbox")
        self.send("alice", "bob", "stays")
        self.send("alice", "him", "x" * 50_000, "--count", 60)
        self.wait_for_pruning()
        self.other.kill()
        self.signet("recover", "--config", self.cluster.conf, "--name", self.other.name)
        for failpoint in (
            "arrival_copied=kill",
            "arrival_copied=kill",
            "arrival_compared=kill",
            "swap_before_rename=kill",
            "swap_before_rename=kill@2",
        ):
            self.dies_at(self.other, failpoint)
            self.assertEqual(sum(each["voter"] for each in self.node.replica()["members"]), 2)
        self.other.start()
        wait_for("its vote", lambda: sum(each["voter"] for each in self.other.replica().get("members", ())) == 3)
        self.order("cluster", "transfer", self.other.name)
        self.node = self.other
        self.assertEqual(self.stored_inbox("bob"), ["gone"] * 40 + ["stays"])
        self.send("alice", "diary", "two")
        wait_for("the bot remembers", lambda: "two after one" in self.stored_inbox("alice"))
        self.assertFalse((self.other.data / "arriving").exists())

    def test_a_member_is_killed_at_every_step_and_holds_the_beginning_up_by_name(self):
        self.other.kill()
        for failpoint in ("records_folded", "cut_surveyed", "beginning_moved", "folded_deleted"):
            self.dies_at(self.other, failpoint + "=kill", lambda: self.talk("id", "publish", "him"))
        for failpoint in (
            "rewriting_begun",
            "rewriting_copied",
            "rewriting_compared",
            "swap_before_rename",
            "swap_renamed",
            "rewriting_after_swap",
        ):
            self.dies_at(
                self.other,
                failpoint + "=kill",
                lambda: self.signet("compact", "--data", self.other.data, check=False) if self.other.status() else 0,
            )
        wait_for(
            "its name",
            lambda: self.talk("id", "publish", "him")
            and f"blocked by node {self.other.name}" in str(self.node.status()["problems"]),
        )
        self.other.start()
        self.wait_for_pruning(self.other)

    def test_the_leader_is_compacted_under_its_clients(self):
        self.send("alice", "bob", "x" * 20_000, "--count", scaled(small=400, full=1000))
        self.talk("erase", "--as", "bob", "--inbox")
        self.wait_for_pruning()
        leader = self.cluster.leader()
        author, reader = self.attach(leader), self.attach(leader)
        lane, sent = author.lane(reader.identity.permalink), 0
        with concurrent.futures.ThreadPoolExecutor() as beside:
            done = beside.submit(self.signet, "compact", "--data", leader.data, "--json")
            while not done.done() or sent % 10 != 9:
                self.assertEqual(count_stored(author.send(batch(author, lane, b"meanwhile"))), 1)
                sent += 1
        self.assertEqual(len(reader.messages(sent)), sent)
        sizes = json.loads(done.result().stdout)
        self.assertLess(sizes["after_bytes"], sizes["before_bytes"] / 4)


class OneNode(Talking):
    def setUp(self):
        self.node = self.enterContext(Node(variables=PROMPT_RETENTION))
        self.signet, self.here = self.node.signet, self.node.directory
        self.meet()

    def test_seals_backups_and_archives_keep_their_meaning(self):
        gone, kept = self.send("alice", "bob", "a secret", "--privacy", "off"), self.send("alice", "bob", "stays")
        (self.here / "seal").write_text(json.dumps(self.talk("seal", gone["index"], "--as", "alice")[-1]))
        self.talk("seal", kept["index"], "--as", "alice")
        (self.here / "archives").mkdir()
        first = self.order("archive", "archives")[0]
        self.assertEqual((first["first"], first["missing"]), (1, 0))
        self.order("backup", "before")
        self.talk("erase", "--as", "bob", "--index", gone["index"])
        self.order("retention", "set", "--records", "1s")
        self.wait_for_pruning()
        self.assertNotIn(gone["index"], [each["index"] for each in self.node.log()])

        (self.here / "later").write_text(json.dumps(self.talk("seal", kept["index"], "--as", "alice")[-1]))
        for each in ("seal", "later"):
            self.signet("seal", "verify", each)
        self.order("backup", "after")
        for each in ("before", "after"):
            self.signet("restore", each, "--data", each + ".data", "--new-keys")
            self.assertEqual("from the snapshot" in self.signet("verify", each + ".data").stdout, each == "after")

        self.order("retention", "set", "--records", "forever")
        self.assertGreater(self.order("archive", "archives")[0]["missing"], 0)
        refused = self.signet("archive", "archives", "--data", "before.data", check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, "^signet: cannot continue the archive.*a new directory")
        self.assertIn("verify OK", self.signet("verify", "archives", "--checkpoint", "seal").stdout)
        self.assertIn(gone["link"], self.signet("log", "archives", "--from", gone["index"], "--limit", 1).stdout)
        self.assertRaisesRegex(RuntimeError, "signet backup", self.signet, "restore", first["file"], "--data", "none")
        raw = bytearray(pathlib.Path(first["file"]).read_bytes())
        self.assertNotIn(b"a secret", raw)
        raw[500] ^= 1
        pathlib.Path(first["file"]).write_bytes(raw)
        self.assertEqual(self.signet("verify", "archives", check=False).returncode, 2)

    def test_an_archive_with_contents_is_locked(self):
        self.talk("seal", self.send("alice", "bob", "a secret", "--privacy", "off")["index"], "--as", "alice")
        (self.here / "words").write_text("a passphrase that is long enough\r\n")
        (self.here / "words").chmod(0o600)
        file = self.order("archive", ".", "--contents", "--passphrase-file", "words")[0]["file"]
        self.assertNotIn(b"a secret", pathlib.Path(file).read_bytes())
        self.assertIn(b"a secret".hex(), self.signet("log", file, "--contents", "--key-file", "words").stdout)

    def test_the_beginning_waits_for_a_backup(self):
        with open(self.node.data / "data.mdb") as held:
            fcntl.flock(held, fcntl.LOCK_SH)
            self.order("retention", "set", "--records", "1s")
            wait_for("a cut", lambda: self.node.status()["replica"]["beginning_waits_for"])
            self.talk("seal", self.send("alice", "bob", "time passes")["index"], "--as", "alice")
            self.assertEqual(self.node.status()["replica"]["beginning_index"], 0)
        self.wait_for_pruning()


if __name__ == "__main__":
    unittest.main()
