"""The tail file, and what a message and a request cost, on real nodes. The unit suite commit_path counts frames."""
import collections
import json
import pathlib
import re
import struct
import unittest

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.forensics import count_marks, read_tail
from tests.system.support.visitors import Visited, batch, codes

NO_PERIODIC_COMMIT = {"SIGNET_TEST_COMMIT_MS": "3600000"}
MARK = b"a mark in the tail"


def count_lmdb_commits(node):
    with open(node.data / "data.mdb", "rb") as file:
        pages = file.read(8192)
    return max(struct.unpack_from("<Q", pages, meta + 144)[0] for meta in (0, 4096))


def count_writes(nodes):
    """Flushes and bytes so far. A sync of the tail is one flush, and an LMDB commit is two."""
    flushes = sum(sum(each.replica()["sync_seconds"]["counts"]) + count_lmdb_commits(each) for each in nodes)
    texts = (pathlib.Path(f"/proc/{each.process.pid}/io").read_text() for each in nodes)
    return flushes, sum(int(re.search(r"wchar: (\d+)", each)[1]) for each in texts)


def logged(node, first):
    lines = node.signet("log", node.data, "--json", "--from", first).stdout.splitlines()
    return collections.Counter(json.loads(line).get("entry", {}).get("kind") for line in lines)


class CommitPath(Visited):
    def send_mark(self, node):
        """Returns its author, once the message is acknowledged and only the tail has it."""
        # A new node adds these entries, and each of them makes it commit to LMDB.
        wait_for("the first entries", lambda: {"sealing_key_named", "node_vouched"} <= logged(node, 1).keys())
        author = self.attach(node, auto_ack=False)
        self.assertEqual(codes(author.send(batch(author, author.lane(author.identity.permalink), MARK))), ["accepted"])
        return author

    def test_a_replicated_message_costs_one_flush_and_one_block_on_each_node(self):
        messages = 200
        with Cluster("abc", variables=NO_PERIODIC_COMMIT) as cluster:
            cluster.wait_until_all_follow()
            leader = cluster.leader()
            author = self.attach(leader)
            lane = author.lane(self.attach(leader, topics=()).identity.permalink)
            first, before = leader.replica()["last_index"], count_writes(cluster.members)
            for _ in range(messages):
                self.assertEqual(codes(author.send(batch(author, lane, bytes(256)))), ["accepted"])
            flushes, size_bytes = (now - then for now, then in zip(count_writes(cluster.members), before))
            entries = leader.replica()["last_index"] - first  # a slower machine adds more tree heads
            self.assertLessEqual(flushes, 3.3 * entries)
            self.assertLessEqual(size_bytes, 20_000 * entries)

    def test_other_processes_and_a_restart_see_what_only_the_tail_holds(self):
        with Cluster("a", variables=NO_PERIODIC_COMMIT) as cluster:
            node = cluster.leader()
            author = self.send_mark(node)
            node.signet("backup", "--data", node.data, "running")
            node.kill()
            node.signet("backup", "--data", node.data, "crashed")
            for name in "running", "crashed":
                self.assertIn(MARK, (cluster.directory / name).read_bytes())
            self.assertEqual(node.verify()["findings"], [])

            (node.data / "tail").rename(cluster.directory / "tail")
            self.assertEqual(count_marks(node.data, MARK), 0)
            for command in ("verify", node.data), ("node", "--config", cluster.conf, "--name", "a"):
                refused = node.signet(*command, check=False)
                self.assertNotEqual(refused.returncode, 0)
                self.assertIn("tail is missing", refused.stdout + refused.stderr)
            partial = node.signet("backup", "--data", node.data, "--without-tail", "partial")
            self.assertIn("lacks what the node acknowledged", partial.stderr)
            node.signet("restore", "partial", "--data", "restored", "--name", "a", "--new-keys")

            (cluster.directory / "tail").rename(node.data / "tail")
            node.start()
            wait_for("the node listens", lambda: node.status().get("listening"))
            self.assertEqual(len(self.attach(node, author.identity).messages(1)), 1)
            node.stop()
            self.assertFalse((node.data / "tail").exists())
            self.assertGreater(count_marks(node.data, MARK), 0)

    def test_a_backup_directly_after_the_acknowledgement_has_the_message_on_every_node(self):
        with Cluster("abc") as cluster:
            cluster.wait_until_all_follow()
            self.send_mark(cluster.leader())
            for each in cluster.members:
                each.signet("backup", "--data", each.data, each.name + ".backup")
                self.assertIn(MARK, (cluster.directory / f"{each.name}.backup").read_bytes())

    def test_a_member_whose_tail_is_lost_is_rebuilt_from_the_others(self):
        with Cluster("abc") as cluster:
            cluster.wait_until_all_follow()
            author = self.send_mark(cluster.leader())
            node = cluster.followers()[0]
            node.kill()
            (node.data / "tail").unlink()
            node.start()
            wait_for("the repair", lambda: "store_replaced" in node.words() and node.status().get("listening"), 60)
            self.assertEqual(len(self.attach(node, author.identity).messages(1)), 1)

    def test_erased_bytes_cannot_be_recovered_from_the_tail(self):
        # A periodic commit destroys the keys of erased rows, so it is only postponed here.
        with Cluster("a", variables={"SIGNET_TEST_COMMIT_MS": "4000"}) as cluster:
            node = cluster.leader()
            author = self.send_mark(node)
            earlier = (node.data / "data.mdb").read_bytes(), read_tail(node.data)
            self.assertNotIn(MARK, earlier[1])
            self.assertGreater(count_marks(node.data, MARK), 0)
            node.signet("member", "erase", author.identity.permalink.hex(), "--data", node.data)
            wait_for("no mark in any file", lambda: not count_marks(node.data, MARK, *earlier))

    def test_a_request_and_its_reply_cost_two_entries_and_two_flushes(self):
        requests = 50
        with Cluster("a", {"node": {"echo_bot": True}}, variables=NO_PERIODIC_COMMIT) as cluster:
            node = cluster.leader()
            bot = wait_for("the echo bot", lambda: node.status().get("bots"))[0]["bot"]
            client = self.attach(node)
            lane = client.lane(bytes.fromhex(bot))
            for count in range(requests + 1):
                if count == 1:
                    before = node.replica()
                client.send(batch(client, lane, b"text"))
                client.messages(1)
            after = node.replica()
            kinds = logged(node, before["last_index"] + 1)
            self.assertEqual((kinds["batch_accepted"], kinds["bot_committed"]), (requests, requests))
            # Cursors and tree heads follow timers, so their number depends on the machine.
            self.assertLessEqual(kinds["cursors_advanced"], requests + 1)
            others = kinds.total() - 2 * requests - kinds["cursors_advanced"] - kinds["tree_head_signed"]
            self.assertLess(others, requests / 5, kinds)
            commits = sum(after["sync_seconds"]["counts"]) - sum(before["sync_seconds"]["counts"])
            self.assertLess(commits, kinds.total() + requests / 5)


if __name__ == "__main__":
    unittest.main()
