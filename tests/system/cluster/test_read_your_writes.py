"""A node acknowledges a message before the commit that applies it. Here that commit is slow, and every kind of reader
must still see the message directly after its acknowledgement."""
import json
import unittest

from tests.system.client.signet_client.envelope import STORED
from tests.system.support.cluster import Cluster
from tests.system.support.visitors import Visited, batch


class SlowApply(Visited):
    def test_requests_commands_and_backups_see_an_acknowledged_message(self):
        with Cluster("abc") as cluster:
            cluster.wait_until_all_follow()
            slow = cluster.followers()[0]
            slow.stop()
            slow.start(SIGNET_FAILPOINTS="txn_before_commit=sleep:250")
            cluster.wait_until_all_follow()
            client = self.attach(slow, topics=["signet/v1/receipts"])
            lane = client.lane(client.identity.permalink)

            def send():
                (outcome,) = client.send(batch(client, lane, b"text"))[0]["outcomes"]
                self.assertIn(outcome["code"], STORED)
                return outcome["index"]

            def back_up(name: str) -> int:
                done = slow.signet("backup", "--data", slow.data, cluster.directory / name, "--json")
                return json.loads(done.stdout.splitlines()[-1])["index"]

            send()
            self.assertEqual(client.ask(deliverFrom=2)["code"], 0, "position 2 exists only behind the first message")

            index = send()
            self.assertGreaterEqual(slow.replica()["applied_index"], index)

            index = send()
            self.assertGreaterEqual(back_up("first"), index)

            # The other two nodes are a quorum, so they acknowledge messages that the slow node does not have yet.
            client = self.attach(cluster.leader(), topics=["signet/v1/receipts"])
            lane = client.lane(client.identity.permalink)
            index = max(send() for _ in range(20))
            self.assertGreaterEqual(back_up("second"), index)


if __name__ == "__main__":
    unittest.main()
