"""What MQTT clients publish to the gateway: payloads, order, mappings and refusals."""

import json
import unittest

from tests.system.gateway.gateway_fixture import Account, body_of
from tests.system.gateway.mqtt_device import PUBREC, V5, V311, MqttTest, mqtt

PAYLOAD_BYTES_MAX = 192_000
OTHER_ERROR, NOT_AUTHORIZED, TOPIC_INVALID, PACKET_TOO_LARGE = 0x83, 0x87, 0x90, 0x95
QUOTA_EXCEEDED, PAYLOAD_INVALID = 0x97, 0x99


class Publishing(MqttTest):
    def test_payloads_arrive_unchanged_with_each_version_and_qos(self) -> None:
        account = self.add_account()
        payloads = [("text", "21 °C\r\n".encode()), ("text", b""), ("data", bytes(range(256)))]
        for version in (V311, V5):
            device = self.connect(account, version)
            for qos in (0, 1, 2):
                for _, payload in payloads:
                    device.publish("to/bob", payload, qos)
        device.publish("to/bob", b"\xff" * PAYLOAD_BYTES_MAX)
        self.assertEqual(self.typed_bodies_from(account), payloads * 6 + [("data", b"\xff" * PAYLOAD_BYTES_MAX)])

    def test_publishes_in_flight_keep_their_order_and_are_private(self) -> None:
        account = self.add_account()
        device = self.connect(account, V311)
        numbers = range(1, 301)
        device.send(b"".join(mqtt.publish(V311, "to/bob", b"%d" % n, n % 3, n) for n in numbers))
        for n in numbers:
            if n % 3:
                self.assertEqual(device.expect(mqtt.PUBACK if n % 3 == 1 else PUBREC)["id"], n)
        got = self.messages_from(account, len(numbers))
        self.assertEqual([(each["text"], each["private"]) for each in got], [(str(n), True) for n in numbers])

    def test_a_client_that_leaves_at_once_loses_nothing(self) -> None:
        account = self.add_account()
        device = self.connect(account, V311)
        device.send(mqtt.publish(V311, "to/bob", b"last reading") + mqtt.packet(mqtt.DISCONNECT))
        device.close()
        self.assertEqual(self.bodies_from(account, 1), [b"last reading"])

    def test_qos_2_sends_once_until_the_packet_id_is_released(self) -> None:
        account = self.add_account()
        device = self.connect(account)
        for dup in (False, True):
            device.start_publish("to/bob", b"tick", 2, packet_id=7, dup=dup)
            self.assertEqual(device.expect(PUBREC)["code"], 0)
        device.release(7)
        self.assertEqual(self.bodies_from(account), [b"tick"])
        device.publish("to/bob", b"tick", 2, packet_id=7)
        self.assertEqual(self.bodies_from(account), [b"tick"])

    def test_the_topic_and_the_properties_describe_the_message(self) -> None:
        account = self.add_account()
        link = "ab" * 32
        properties = {"content_type": "application/json", "user": [("signet-reply-to", link)], "topic_alias": 1}
        device = self.connect(account)
        device.publish(f"to/{self.bob}/reading/inside", b"{}", props=properties)
        device.publish("", b"again", props={"topic_alias": 1})
        self.assertEqual(
            [(each["type"], each.get("content_type"), each.get("reply_to")) for each in self.messages_from(account)],
            [("reading/inside", "application/json", link), ("reading/inside", None, None)],
        )

    def test_the_most_specific_mapping_wins_and_ignored_topics_are_counted(self) -> None:
        self.gateway.add_person("carol", private=False)
        account = self.add_account(
            *("--allow", "carol", "--send", "plant/#=bob", "--send", "plant/+/alarm=carol"),
            *("--ignore", "plant/+/debug", "--ignore", "noise/#"),
        )
        before = self.gateway.metrics()
        device = self.connect(account, V311)
        for qos in (0, 1, 2):
            device.publish("plant/7/debug", b"ignored", qos)
        device.publish("noise", b"x" * (PAYLOAD_BYTES_MAX + 1))
        device.publish("plant/7/level", b"3")
        device.publish("plant/7/alarm", b"dry")
        self.assertEqual(self.typed_bodies_from(account), [("plant/7/level", b"3")])
        self.assertEqual(
            [(each["type"], body_of(each), each["private"]) for each in self.gateway.inbox("carol")],
            [("plant/7/alarm", b"dry", False)],
        )
        after = self.gateway.metrics()
        names = ("messages_ignored_total", "messages_sent_total", "messages_refused_total")
        self.assertEqual([after[name] - before[name] for name in names], [4, 2, 0])

    def assert_refused(self, account: Account, topic: str, payload: bytes, code: int, reason: str) -> None:
        """MQTT 5 gives the code. MQTT 3.1.1 has none, so the connection ends without an acknowledgement."""
        device = self.connect(account, V5)
        for qos, kind in ((1, mqtt.PUBACK), (2, PUBREC), (0, mqtt.DISCONNECT)):
            device.start_publish(topic, payload, qos)
            answer = device.expect(kind)
            self.assertEqual(answer["code"], code, answer)
            self.assertIn(reason, answer["props"]["reason"])
        for qos in (0, 1, 2):
            device = self.connect(account, V311)
            device.start_publish(topic, payload, qos)
            self.assertEqual(device.read_until_closed(), [])

    def test_a_refused_publish_never_gets_a_success(self) -> None:
        self.node.signet("id", "new", "unpublished")
        self.gateway.add_person("stranger", private=False)
        account = self.add_account("--allow", "unpublished")
        refusals = [
            ("to/stranger", b"x", NOT_AUTHORIZED, "allow list"),
            ("to/nobody", b"x", NOT_AUTHORIZED, "allow list"),
            ("to/", b"x", NOT_AUTHORIZED, "allow list"),
            ("kitchen/light", b"x", TOPIC_INVALID, "--send FILTER=RECIPIENT"),
            ("from/bob", b"x", TOPIC_INVALID, "only the gateway"),
            ("to/unpublished", b"x", TOPIC_INVALID, "not published"),
            ("to/bob", b"x" * (PAYLOAD_BYTES_MAX + 1), OTHER_ERROR, f"the limit is {PAYLOAD_BYTES_MAX}"),
            ("to/bob/" + "t" * 129, b"x", PAYLOAD_INVALID, "128 bytes"),
            ("to/bob/signet.erase", b"x", PAYLOAD_INVALID, "reserved"),
            ("to/bob/text", b"\xff", PAYLOAD_INVALID, "UTF-8"),
        ]
        before = self.gateway.metrics()["messages_refused_total"]
        for refusal in refusals:
            with self.subTest(topic=refusal[0]):
                self.assert_refused(account, *refusal)
        self.assertEqual(self.gateway.metrics()["messages_refused_total"] - before, 6 * len(refusals))
        self.gateway.wait_for_log("publish_refused", account.name, 'topic="to/stranger"')
        self.connect(account).publish("to/bob", b"allowed")
        self.assertEqual(self.bodies_from(account), [b"allowed"])
        self.assertEqual(self.gateway.inbox("stranger"), [])

    def test_required_privacy_refuses_a_recipient_without_an_encryption_key(self) -> None:
        self.gateway.add_person("plain", private=False)
        account = self.add_account("--privacy", "required", allow="plain")
        self.assert_refused(account, "to/plain", b"secret", OTHER_ERROR, "private")
        self.assertEqual(self.gateway.inbox("plain"), [])

    def test_a_quota_refuses_until_it_is_raised(self) -> None:
        account = self.add_account()
        device = self.connect(account)
        device.publish("to/bob", b"within the quota")
        quota = ("member", "quota", account.permalink, "--data", self.node.data, "--messages-per-day")
        self.node.signet(*quota, 1)
        self.assert_refused(account, "to/bob", b"over the quota", QUOTA_EXCEEDED, "quota")
        self.node.signet(*quota, "unlimited")
        device.publish("to/bob", b"raised")
        self.assertEqual(self.bodies_from(account), [b"within the quota", b"raised"])

    def test_a_refusal_on_3_1_1_acknowledges_only_what_came_before(self) -> None:
        account = self.add_account()
        device = self.connect(account, V311)
        topics = ["to/bob", "unknown", "to/bob"]
        device.send(b"".join(mqtt.publish(V311, topic, b"%d" % n, 1, n) for n, topic in enumerate(topics, 1)))
        self.assertEqual([(each["kind"], each["id"]) for each in device.read_until_closed()], [(mqtt.PUBACK, 1)])
        self.assertEqual(self.bodies_from(account), [b"1"])

    def test_an_oversized_packet_is_refused_by_its_header(self) -> None:
        device = self.connect(self.add_account())
        limit = device.connack["props"]["maximum_packet_size"]
        device.send(bytes([mqtt.PUBLISH << 4 | 2]) + mqtt.varint(limit + 1))
        answer = device.expect(mqtt.DISCONNECT)
        self.assertEqual(answer["code"], PACKET_TOO_LARGE)
        self.assertIn(str(limit), answer["props"]["reason"])

    def test_a_topic_stays_text_in_the_log_and_in_the_type(self) -> None:
        account = self.add_account()
        text = 'x" forged="yes\\ \u202e{} %s'
        device = self.connect(account)
        device.start_publish(text, b"x")
        self.assertEqual(device.expect(mqtt.PUBACK)["code"], TOPIC_INVALID)
        self.assertIn(f"topic={json.dumps(text)} ", self.gateway.wait_for_log("publish_refused", account.name))
        device.publish(f"to/bob/{text}", b"x")
        for topic in ("to/bob/a\nforged line", "to/bob/\x1b[2Jforged", "to/bob/\0forged", "to/bob/#", "to/+"):
            device = self.connect(account)
            device.start_publish(topic, b"x")
            answer = device.receive()
            self.assertGreaterEqual(answer["code"], 0x80, topic)
        self.assertEqual(self.typed_bodies_from(account), [(text, b"x")])
        self.assertNotRegex(self.gateway.words(), "\nforged|[\0\x1b\u202e]")


if __name__ == "__main__":
    unittest.main()
