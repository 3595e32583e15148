"""Readers of an inbox while the node that serves it to the gateway is dead or hangs."""

import signal
import time
import unittest

from described_http import Client, texts
from gateway_fixture import Gateway
from cluster import Cluster
from mqtt_device import Device
from processes import suspend, wait_for
from talking import lines


class Failover(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("abc"))
        self.leader = self.cluster.leader()
        self.follower = self.cluster.followers()[0]

    def start_gateway(self, *urls: str) -> None:
        """Its account has one message from bob."""
        self.gateway = Gateway(self.cluster, list(urls))
        self.addCleanup(self.gateway.shut_down)
        self.gateway.add_person("bob")
        self.client = Client(self.gateway, self.gateway.add_account("device", "--allow", "*"))
        self.gateway.start()
        (self.sent,) = self.gateway.send(self.client.account.permalink, "command")

    def suspend_follower(self) -> None:
        suspend(self.follower.process)
        self.addCleanup(self.follower.process.send_signal, signal.SIGCONT)

    def unsend(self) -> str:
        words = ("erase", "--as", "bob", "--index", self.sent["index"], "--node", self.leader.url)
        done = self.cluster.signet(*words, check=False)
        return done.stdout + done.stderr

    def has_given_up_on_a_node(self) -> bool:
        return any(self.gateway.log_lines("device", each) for each in ("instead of", "receiving_stalled"))

    def unread_bytes(self) -> int:
        members = lines(self.cluster.signet("member", "list", "--data", self.leader.data, "--json"))
        return next(each["waiting_bytes"] for each in members if each["who"] == self.client.account.permalink)

    def test_polling_stays_away_from_a_node_that_hangs(self) -> None:
        self.start_gateway(self.leader.url, self.follower.url)
        self.client.wait_for_inbox(1)
        self.suspend_follower()
        time.sleep(5)  # the gateway's copy expires, so it reads the message again on a new connection
        self.assertEqual(texts(self.client.inbox()), ["command"])
        self.assertFalse(self.has_given_up_on_a_node())

    def test_a_request_does_not_hold_a_deleted_message_until_the_failover(self) -> None:
        self.start_gateway(self.follower.url, self.leader.url)
        self.client.wait_for_inbox(1)
        self.suspend_follower()
        self.assertEqual(self.unsend(), "erased\n")
        (message,) = self.client.inbox()
        self.assertFalse("text" in message and self.has_given_up_on_a_node())

    def test_the_cluster_has_an_http_acknowledgement_when_it_is_answered(self) -> None:
        self.start_gateway(self.follower.url, self.leader.url)
        (message,) = self.client.wait_for_inbox(1)
        self.follower.kill()
        self.client.acknowledge(message)
        self.assertIn("already acknowledged", self.unsend())

    def test_an_http_acknowledgement_must_be_repeated_if_no_node_is_reachable(self) -> None:
        self.start_gateway(self.follower.url)
        (message,) = self.client.wait_for_inbox(1)
        self.follower.kill()
        path = f"/v1/inbox/{message['id']}"
        self.client.request("DELETE", path, status=503)
        self.gateway.restart()
        self.follower.start()
        wait_for("the acknowledgement", lambda: self.client.request("DELETE", path, status=None).status == 204)
        self.assertIn("already acknowledged", self.unsend())

    def test_the_cluster_gets_the_puback_of_a_device_that_has_left(self) -> None:
        self.start_gateway(self.follower.url)
        device = Device(self.gateway.ports["mqtt"], self.client.account)
        self.addCleanup(device.close)
        device.subscribe("from/#")
        device.deliveries += device.take(acknowledge=False)
        self.assertGreater(self.unread_bytes(), 0)
        self.follower.kill()
        device.take()
        device.disconnect()
        self.follower.start()
        wait_for("the cursor", lambda: self.unread_bytes() == 0, 60)
        self.assertIn("already acknowledged", self.unsend())


if __name__ == "__main__":
    unittest.main()
