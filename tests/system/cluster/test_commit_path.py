"""Delivery before the apply, and what one request costs, on real nodes. The unit suite commit_path counts a message."""
import collections
import json
import unittest

from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.visitors import Visited, batch, codes


def logged(node, first):
    lines = node.signet("log", node.data, "--json", "--from", first).stdout.splitlines()
    return collections.Counter(json.loads(line)["entry"]["kind"] for line in lines)


class CommitPath(Visited):
    def test_a_message_keeps_its_position_if_the_node_dies_between_delivery_and_apply(self):
        with Cluster("abc") as cluster:
            cluster.wait_until_all_follow()
            stalled = cluster.followers()[0]
            reached = cluster.directory / "failpoints"
            stalled.stop()
            # Not the first time, because the reader may still be waiting for its inbox then.
            stalled.start(
                SIGNET_FAILPOINTS="after_delivery_before_apply=sleep:60000@2", SIGNET_FAILPOINTS_LOG=str(reached)
            )
            cluster.wait_until_all_follow()
            author = self.attach(cluster.leader())
            reader = self.attach(stalled, auto_ack=False)
            reader.look_up(author.identity.permalink)
            lane = author.lane(reader.identity.permalink)
            # A message takes the usual way if another kind of entry arrives with it.
            seen = []
            while not reached.exists():
                self.assertLess(len(seen), 10, "no message was delivered before its apply")
                self.assertEqual(codes(author.send(batch(author, lane, b"text"))), ["accepted"])
                seen += reader.messages(1)
                stalled.status_timeout_s = 1
                wait_for(
                    "the apply or the failpoint",
                    lambda: reached.exists() or stalled.replica().get("applied_index", 0) >= seen[-1]["index"],
                )
            stalled.kill()
            stalled.start()
            cluster.wait_until_all_follow()
            again = self.attach(stalled, reader.identity).messages(len(seen))
            self.assertEqual(
                [(each["position"], each["link"]) for each in again],
                [(each["position"], each["link"]) for each in seen],
            )

    def test_a_request_and_its_reply_cost_two_entries_and_two_commits(self):
        requests = 50
        with Cluster("a", {"node": {"echo_bot": True}}) as cluster:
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
