"""What becomes of unacknowledged messages while their clients stay connected and do nothing."""

import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.mqtt_device import PUBCOMP, PUBREC, PUBREL, V311, MqttTest, mqtt
from tests.system.support.processes import wait_for
from tests.system.support.scale import scaled

UNSUBSCRIBE, UNSUBACK = 10, 11


class IdleInbox(MqttTest):
    def take_last_job(self, account, topic_filter, qos):
        worker = self.connect(account, V311, "worker", clean=qos == 1, keep_alive=0)
        worker.subscribe(topic_filter, qos=qos)
        self.gateway.send(account.name, "job")
        (job,) = worker.take(acknowledge=False)
        return worker, job["id"]

    def wait_until_tracked(self, count):
        wait_for(f"{count} tracked", lambda: self.gateway.metrics()["messages_unacknowledged"] == count, 180)

    def test_a_worker_can_acknowledge_long_after_it_has_unsubscribed(self):
        self.gateway.restart(**scaled(small={"SIGNET_TEST_RECEIVER_IDLE_MS": "1000"}, full={}))
        accounts, filters = (self.add_account(), self.add_account()), ("$share/workers/from/#", "from/#")
        shared, first = self.take_last_job(accounts[0], filters[0], 1)
        persistent, second = self.take_last_job(accounts[1], filters[1], 2)
        self.wait_until_tracked(2)
        for worker, topic_filter in zip((shared, persistent), filters):
            worker.send(mqtt.packet(UNSUBSCRIBE, b"\0\x09" + mqtt.data(topic_filter), 2))
            worker.expect(UNSUBACK)
        self.wait_until_tracked(0)
        before = self.gateway.metrics()["messages_acknowledged_total"]
        shared.answer(mqtt.PUBACK, first)
        shared.ping()
        persistent.answer(PUBREC, second)
        persistent.expect(PUBREL)
        persistent.answer(PUBCOMP, second)
        self.gateway.wait_until_acknowledged(before + 2)
        self.assertEqual([Client(self.gateway, each).inbox() for each in accounts], [[], []])


class ConnectedDevice(MqttTest):
    def test_an_expired_command_that_matches_no_subscription_does_not_hold_the_cursor(self):
        account = self.add_account()
        device = self.subscriber(account, "from/bob/lamp")
        self.gateway.send(account.name, "ON", "--type", "unknown", "--ttl", "2s")
        self.gateway.send(account.name, "TOGGLE", "--type", "lamp")
        self.assertEqual(device.read(), [("from/bob/lamp", b"TOGGLE")])
        self.gateway.wait_for_log("message_unreadable", account.name, "gone")
        self.assertEqual(Client(self.gateway, account).inbox(), [])


if __name__ == "__main__":
    unittest.main()
