"""Readers of an inbox, and health checks, while the nodes that the gateway uses are dead or hang."""

import signal
import time
import unittest

from tests.system.gateway.described_http import Client, texts
from tests.system.gateway.gateway_fixture import Gateway
from tests.system.gateway.mqtt_device import Device
from tests.system.support.cluster import Cluster, Member
from tests.system.support.desk import PROGRAM
from tests.system.support.processes import suspend, wait_for
from tests.system.support.talking import lines


class Failover(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster("abc"))
        self.leader = self.cluster.leader()
        self.follower = self.cluster.followers()[0]

    def start_gateway(self, *urls: str) -> None:
        """Its account has one message from bob, and tries the nodes in this order."""
        self.gateway = Gateway(self.cluster, list(urls))
        self.addCleanup(self.gateway.shut_down)
        self.gateway.add_person("bob")
        self.client = Client(self.gateway, self.gateway.add_account("device", "--allow", "*"))
        shift = int(self.client.account.permalink[:2], 16) % len(urls)  # the gateway spreads its accounts by this
        self.gateway.node_urls = [*urls[-shift:], *urls[:-shift]]
        self.gateway.start()
        (self.sent,) = self.gateway.send(self.client.account.permalink, "command")

    def hang(self, node: Member) -> None:
        suspend(node.process)
        self.addCleanup(node.process.send_signal, signal.SIGCONT)

    def unsend(self) -> str:
        words = ("erase", "--as", "bob", "--index", self.sent["index"], "--node", self.leader.url)
        done = self.cluster.signet(*words, check=False)
        return done.stdout + done.stderr

    def has_given_up_on_a_node(self) -> bool:
        return any(self.gateway.log_lines("device", each) for each in ("instead of", "receiving_stalled"))

    def unread_bytes(self) -> int:
        members = lines(self.cluster.signet("member", "list", "--data", self.leader.data, "--json"))
        return next(each["waiting_bytes"] for each in members if each["who"] == self.client.account.permalink)

    def test_a_node_that_is_behind_does_not_refuse_a_valid_callback(self) -> None:
        self.start_gateway(self.follower.url)
        at_leader, as_bob = ("--data", self.leader.data), ("--as", "bob", "--node", self.leader.url, "--json")
        self.cluster.signet("bot", "deploy", PROGRAM, *at_leader)
        self.cluster.signet("bot", "config", "desk", "callback_url=/callbacks/links/desk/", *at_leader)
        self.cluster.wait_until_all_follow()
        self.gateway.add_account("links", "--allow", "desk", "--callbacks")

        def post(path):
            return self.client.request("POST", path, status=None).status

        def is_linked():
            return next(
                each["linked"] for each in self.leader.replica()["members"] if each["node"] == self.follower.name
            )

        wait_for("a connection for lookups", lambda: post("/callbacks/links/desk/" + "0" * 96) == 410)
        self.hang(self.follower)
        wait_for("the end of its link", lambda: not is_linked())
        self.cluster.signet("send", "--to", "desk", "callback late", *as_bob)
        (reply,) = lines(self.cluster.signet("inbox", "--follow", "--limit", 1, *as_bob))
        others = [each for each in self.cluster.members if each is not self.follower]
        for node in others:
            self.hang(node)
        self.follower.process.send_signal(signal.SIGCONT)
        self.assertEqual(post(reply["text"]), 503)
        for node in others:
            node.process.send_signal(signal.SIGCONT)
        self.assertIn(wait_for("an answer", lambda: (status := post(reply["text"])) != 503 and status, 60), (200, 202))

    def test_polling_stays_away_from_a_node_that_hangs(self) -> None:
        self.start_gateway(self.leader.url, self.follower.url)
        self.client.wait_for_inbox(1)
        self.hang(self.follower)
        time.sleep(5)  # the gateway's copy expires, so it reads the message again on a new connection
        self.assertEqual(texts(self.client.inbox()), ["command"])
        self.assertFalse(self.has_given_up_on_a_node())

    def test_a_request_does_not_hold_a_deleted_message_until_the_failover(self) -> None:
        self.start_gateway(self.follower.url, self.leader.url)
        self.client.wait_for_inbox(1)
        self.hang(self.follower)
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

    def test_health_shows_nodes_that_hang_before_the_gateway_has_tried_them_all(self) -> None:
        self.start_gateway(*(each.url for each in self.cluster.members))

        def wait_for_status(status: int) -> None:
            wait_for(f"{status}", lambda: self.client.request("GET", "/readyz", status=None).status == status, 90)

        wait_for_status(200)
        device = Device(self.gateway.ports["mqtt"], self.client.account)
        self.addCleanup(device.close)
        for each in self.cluster.members:
            self.hang(each)
        wait_for_status(503)
        self.assertIn("no node has answered", self.client.request("GET", "/readyz", status=503).json["detail"])
        device.start_publish("to/bob", b"waits")
        wait_for("a stalled account", lambda: self.gateway.metrics()["accounts_stalled"] == 1, 90)
        self.assertEqual(self.gateway.log_lines("sending_stalled"), [])
        for each in self.cluster.members:
            each.process.send_signal(signal.SIGCONT)
        wait_for_status(200)
        self.assertEqual(self.gateway.bodies(count=1), [b"waits"])


if __name__ == "__main__":
    unittest.main()
