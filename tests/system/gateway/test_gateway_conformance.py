"""The statements of MQTT that concern sessions and subscriptions. tests/gates/mqtt_statements.txt refers to these tests."""

import struct
import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.gateway.mqtt_device import PUBCOMP, PUBREC, PUBREL, V5, V311, MqttTest

NO_LOCAL, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW, NEVER_RETAINED = 4, 8, 16, 32


class Conformance(MqttTest):
    def setUp(self):
        self.account = self.add_account("--ignore", "#")

    def resume(self, version=V5, **props):
        return self.connect(self.account, version, "lamp", clean=False, props={"session_expiry": 600, **props})

    def publish(self, *messages, **options):
        writer = self.connect(self.account)
        for topic, payload in messages:
            writer.publish(topic, payload, **options)

    def check_nothing_waits(self, device):
        device.ping()
        self.assertEqual(device.deliveries, [])

    def test_deliveries_keep_their_packet_ids_across_a_kill(self):
        device = self.resume(V311)
        device.subscribe("#")
        self.publish(("a", b"local"))
        self.gateway.send(self.account.name, "--lines", input="one\ntwo\n")
        first = device.take(3, acknowledge=False)
        self.gateway.restart()
        device = self.resume(V311)
        self.assertEqual(device.take(3, acknowledge=False), [each | {"dup": True} for each in first])
        for each in first[:2]:
            device.answer(mqtt.PUBACK, each["id"])
        device.disconnect()
        self.gateway.restart()
        self.assertEqual(self.resume(V311).read(), [("from/bob", b"two")])

    def test_an_offline_session_queues_what_is_above_qos_0(self):
        device = self.resume()
        device.subscribe("a", qos=2)
        device.disconnect()
        writer = self.connect(self.account)
        for qos in 0, 1, 2:
            writer.publish("a", b"%d" % qos, qos, props={"message_expiry": 500, "user": [("b", "1"), ("a", "2")]})
        self.gateway.restart()
        got = self.resume().take(2)
        self.assertEqual([(each["payload"], each["qos"], each["dup"]) for each in got], [(b"1", 1, 0), (b"2", 2, 0)])
        self.assertEqual(got[0]["props"]["user"], [("b", "1"), ("a", "2")])
        self.assertIn(got[0]["props"]["message_expiry"], range(400, 501))

    def test_a_qos_2_delivery_continues_with_pubrel_after_a_kill(self):
        device = self.resume()
        self.assertEqual(device.subscribe("from/#", qos=2), [2])
        self.gateway.send(self.account.name, "once")
        [got] = device.take()
        device.answer(PUBREC, got["id"])
        device.expect(PUBREL)
        self.gateway.restart()
        device = self.resume()
        self.assertEqual(device.expect(PUBREL)["id"], got["id"])
        device.answer(PUBCOMP, got["id"])
        self.gateway.send(self.account.name, "next")
        self.assertEqual(device.read(), [("from/bob", b"next")])

    def test_a_session_does_not_resend_what_was_unsent(self):
        device = self.resume()
        device.subscribe("from/#", qos=2)
        [sent] = self.gateway.send(self.account.name, "mistake")
        [got] = device.take()
        self.gateway.kill()
        self.gateway.talk("erase", "--as", "bob", "--index", sent["index"], "--link", sent["link"])
        self.gateway.start()
        device = self.resume()
        self.assertEqual(device.expect(PUBREL)["id"], got["id"])
        self.check_nothing_waits(device)

    def test_the_receive_maximum_holds_and_a_refused_delivery_is_not_repeated(self):
        device = self.resume(receive_maximum=1)
        device.subscribe("a", qos=2)
        self.publish(("a", b"1"), ("a", b"2"), qos=2)
        [got] = device.take()
        self.check_nothing_waits(device)
        device.send(mqtt.packet(PUBREC, struct.pack(">HB", got["id"], 0x80)))
        self.assertEqual(device.read(), [("a", b"2")])
        self.assertEqual(self.resume().read(), [("a", b"2")])

    def test_a_delivery_has_the_identifier_and_the_highest_qos_of_its_subscriptions(self):
        device = self.resume()
        device.subscribe("a/#", qos=0)
        device.send(mqtt.subscribe(V5, 9, [("a/+", 1), ("from/#", 1)], {"subscription_id": 268_435_455}))
        device.expect(mqtt.SUBACK)
        self.gateway.restart()
        self.publish(("a/b", b"local"), qos=2)
        self.gateway.send(self.account.name, "inbox")
        got = [(each["qos"], each["props"]["subscription_id"]) for each in self.resume().take(2)]
        self.assertEqual(got, [(1, 268_435_455)] * 2)

    def test_the_options_of_a_subscription_apply(self):
        self.publish(("a", b"kept"), retain=True)
        device = self.connect(self.account)
        device.subscribe("a", qos=RETAINED_IF_NEW)
        self.assertTrue(device.take()[0]["retain"])
        for options in RETAINED_IF_NEW, NEVER_RETAINED | NO_LOCAL | RETAIN_AS_PUBLISHED:
            device.subscribe("a", qos=options)
        device.publish("a", b"own")
        self.check_nothing_waits(device)
        self.publish(("a", b"other"), retain=True)
        self.assertEqual([(each["payload"], each["retain"]) for each in device.take()], [(b"other", True)])

    def test_a_bridge_gets_no_echo_and_may_report_its_state(self):
        will = {"topic": "$SYS/broker/connection/site/state", "payload": b"0", "retain": True}
        bridge = self.connect(self.account, V311, "site", level=0x84, will=will)
        bridge.subscribe("#")
        bridge.publish("a", b"own")
        self.check_nothing_waits(bridge)

    def test_shared_subscribers_compete_and_take_over_from_each_other(self):
        self.publish(("a", b"kept"), retain=True)
        first, second = (self.subscriber(self.account, "$share/workers/#") for _ in range(2))
        self.publish(("a", b"1"), ("a", b"2"))
        self.assertCountEqual(first.read() + second.read(), [("a", b"1"), ("a", b"2")])
        self.gateway.send(self.account.name, "--lines", input="3\n4\n")
        unfinished = first.read(acknowledge=False)
        self.assertCountEqual(unfinished + second.read(), [("from/bob", b"3"), ("from/bob", b"4")])
        first.close()
        self.assertEqual(second.read(), unfinished)

    def test_the_shared_publishes_of_an_ended_session_go_to_another_member(self):
        jobs = [("jobs", b"%d" % number) for number in range(3)]
        worker = self.resume()
        worker.subscribe("$share/workers/jobs")
        worker.disconnect()
        self.publish(*jobs)
        self.gateway.restart()
        second = self.subscriber(self.account, "$share/workers/jobs")
        self.connect(self.account, V5, "lamp", clean=True)
        self.assertEqual(second.read(3, acknowledge=False), jobs)
        third = self.subscriber(self.account, "$share/workers/jobs")
        second.close()
        self.assertEqual(third.read(3), jobs)

    def test_the_shared_publishes_of_an_expired_session_do_not_wait_for_the_cleanup(self):
        for job in b"1", b"2":  # The periodic cleanup could pass on one of them by chance.
            worker = self.connect(self.account, V5, "worker", props={"session_expiry": 1})
            worker.subscribe("$share/workers/jobs")
            self.publish(("jobs", job))
            second = self.subscriber(self.account, "$share/workers/jobs")
            worker.disconnect()
            self.assertEqual(second.read(), [("jobs", job)])
            second.disconnect()

    def test_a_refused_delivery_is_logged_and_comes_again(self):
        first = self.subscriber(self.account, "from/#")
        self.gateway.send(self.account.name, "job")
        (job,) = first.take(acknowledge=False)
        first.send(mqtt.packet(mqtt.PUBACK, job["id"].to_bytes(2, "big") + b"\x80"))
        self.gateway.wait_for_log("delivery_refused", self.account.name)
        self.assertEqual(self.subscriber(self.account, "from/#").read(), [("from/bob", b"job")])

    def test_the_expiry_interval_includes_the_time_in_the_gateway(self):
        door = self.add_account()
        writer = self.connect(self.add_account(allow=door.name))
        self.node.kill()
        for payload, interval in (b"stale", 1), (b"fresh", 600):
            writer.start_publish(f"to/{door.name}", payload, props={"message_expiry": interval})
        time.sleep(3)
        self.node.start()
        for _ in range(2):
            writer.expect(mqtt.PUBACK)
        (delivered,) = self.subscriber(door, "from/#").take()
        self.assertEqual(delivered["payload"], b"fresh")

    def test_the_will_of_a_connection_that_a_kill_has_ended_is_sent_after_the_restart(self):
        self.connect(self.account, will={"topic": "to/bob", "payload": b"cancelled"}).disconnect()
        self.connect(self.account, will={"topic": "to/bob", "payload": b"offline"})
        self.gateway.restart()
        self.assertEqual(self.bodies_from(self.account, 1), [b"offline"])

    def test_large_packets_of_stock_clients_are_taken(self):
        topic = "/".join(["level-of-a-long-topic"] * 100)
        self.publish((topic, b"kept"), retain=True, props={"user": [("key", "value")] * 100})
        self.gateway.restart()
        reader = self.subscriber(self.account, topic, *(f"lamp/{n}" for n in range(2_000)))
        self.assertEqual(reader.read(), [(topic, b"kept")])

    def test_a_refusal_fits_the_maximum_packet_size(self):
        self.account.password = "wrong"
        refused = self.try_connect(self.account, props={"maximum_packet_size": 16}).connack
        self.assertEqual((refused["code"], refused["props"]), (0x86, {}))

    def test_each_end_of_a_connection_is_logged(self):
        self.resume()
        self.resume().close()
        self.connect(self.account).disconnect()
        for code in "session_taken_over", "connection_lost", "disconnected":
            self.gateway.wait_for_log("connection_closed", self.account.name, code)


if __name__ == "__main__":
    unittest.main()
